#!/bin/bash
# Each command that changes tokens, quotas, retention, snapshots or mirrors, or destroys old data, leaves an audit line with user, path
# and outcome. Ordinary work leaves none, and a hostile name cannot forge one.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
up --closed --stores 1 --mounts 1 --replicas 1
admit_users
H=$M1/home/ann
install -d -o 1501 -g 1501 "$H" "$M1/home/"$'a\naudit: forged'
mkdir "$M1/copy"
mount_restricted /home
lines() { cat "$ROOT"/c/log/* | grep -a 'audit: .* uid [0-9]*, outcome' || true; }
has_line() { lines | grep -q -- "$1"; }
logs() { # LINE COMMAND...
  ! has_line "$1" || fail "too early: $1"
  "${@:2}" > "$ROOT/said" 2>&1 || true
  until_true 20 has_line "$1" || fail "no '$1' for ${*:2}: $(cat "$ROOT/said"; lines)"
}

say "ordinary work"
hash=$(printf '%064d' 7)
(cd "$H" && mkdir -p .dfs/tokens && ln -s x ".dfs/tokens/$hash" && rm -r .dfs && echo text > thesis)
"$DFS" keep "$H" > /dev/null
snapshot create "$H" monday
equal "$(lines)" ''

say "tokens"
logs 'uid 0, outcome ok: create the token [0-9a-f]\{12\}: .*1501' ask token create 1501:1501 --path /home/ann
secret=$(grep -o 'dfs_[0-9a-f]*' "$ROOT/said") id=$(ask token ls --json | jq -r '.tokens[0].id')
logs "uid 0, outcome ok: revoke the token $id" ask token revoke "$id"
! has_line "$secret" || fail "a secret is logged"

say "quotas and retention"
logs 'uid 0, outcome ok: set a quota of 1073741824 bytes and unlimited inodes on /home/ann' quota "$H" 1G
logs 'refused .* uid 1501, outcome perm: set a quota of 2147483648 bytes' user_dfs 1501 quota set "$H" 2G
logs 'uid 0, outcome ok: remove the quota on /home/ann' "$DFS" quota rm "$H"
logs 'uid 1501, outcome ok: set a retention of 30 days.* on /home/ann' user_dfs 1501 keep "$H" --days 30
logs 'restricted (.* uid 1501, outcome ok: remove the retention rule on /home/ann' user_dfs 1501 keep "$ROOT/restricted/ann" --inherit
logs 'on /home/a\\x0aaudit: forged' quota "$M1"/home/a?audit* 1G

say "old data"
logs 'outcome ok: hold the snapshot monday of /home/ann' snapshot hold "$H" monday
logs 'outcome busy: remove the snapshot monday of /home/ann' snapshot rm "$H" monday
logs 'outcome ok: release the snapshot monday of /home/ann' snapshot release "$H" monday
logs 'outcome ok: remove the snapshot monday of /home/ann' snapshot rm "$H" monday
logs 'outcome ok: keep 3 snapshots every 1d of /home/ann' snapshot schedule "$H" --every 1d --keep 3
"$DFS" keep "$H" --min-age 0s > /dev/null
rm "$H/thesis"
logs 'uid 0, outcome ok: purge the trash and versions of /home/ann' "$DFS" trash purge "$H" --yes

say "mirrors"
logs 'uid 0, outcome ok: add the mirror /copy' "$DFS" mirror demote "$M1/copy" --no-timer
logs 'uid 0, outcome ok: remove the mirror /copy' "$DFS" mirror promote "$M1/copy" --offline
