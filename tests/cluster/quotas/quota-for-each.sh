#!/bin/bash
# `dfs quota set --each` limits every subdirectory: old, new and moved ones, whoever makes them and whatever leases they hold.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
up --closed --stores 1 --mounts 1 --replicas 1
admit_users
H=$M1/home
install -d -m 1777 "$H"
install -d -o 1501 "$H/ann"
mount_restricted /home
limit() { fields 'select(.enclosing | not) | .limitBytes / 1048576, .default' quota get "$1"; }
write_as() { user "$1" dd if=/dev/urandom of="$2" bs=$MIB count="$3" iflag=fullblock status=none; } # UID FILE MIB

say "old and new directories"
ends_with 5 administrator user_dfs 1501 quota set "$H" --each 2M
DFS_KEYS=$ROOT/restricted.keys ends_with 5 administrator "$DFS" quota set "$ROOT/restricted" --each 2M
ends_with 0 '2.* MiB .*home (each subdirectory)' "$DFS" quota set "$H" --each 2M
audited 'outcome ok: set a quota of 2097152 bytes .* for each subdirectory on /home'
exceeds write_as 1501 "$H/ann/f" 3
user 1502 mkdir "$ROOT/restricted/bob"
exceeds write_as 1502 "$ROOT/restricted/bob/f" 3
equal "$(user_dfs 1502 quota ls "$ROOT/restricted" --json | jq '.entries | length')" 3
umount "$ROOT/restricted"
fill "$H/loose" 3
equal "$(df -B1 --output=size "$H/bob" | tail -1 | xargs)" $((2 * MIB))
status_page -f "http://$(of_leader http)/metrics" > "$ROOT/metrics"
grep -q '^dfs_nameserver_quota_limit_bytes{path="/home/bob"} 2097152$' "$ROOT/metrics"

say "directories that one mount makes in a row"
install -d -o 1501 "$M1/jobs"
quota --each 1M "$M1/jobs"
ends_with 5 'a quota applies' user_dfs 1501 snapshot create "$M1/jobs" mine
mkdir -p "$M1"/jobs/{1..30}/inner
exceeds fill "$M1/jobs/30/inner/f" 2

say "moves, with a file open"
mkdir "$M1/guest"
exec 3> "$M1/guest/open"
echo begun >&3
mv "$M1/guest" "$H"
exceeds sh -c 'head -c 3M /dev/urandom >&3'
mv "$H/guest" "$M1"
head -c 3M /dev/urandom >&3
exec 3>&-
exceeds mv "$M1/guest" "$H"

say "an own quota overrides it, also in a restore"
quota "$H/ann" 8M
write_as 1501 "$H/ann/f" 5
snapshot create "$H" all
settings=$("$DFS" settings "$H")
equal "$(grep -c '^dfs quota' <<< "$settings")" 2
rm -r "$H/ann"
"$DFS" trash restore "$H/ann"
rm -r "$H/ann" "$H/bob"
quota "$H" --each 4K
ends_with 1 'quota' "$DFS" snapshot restore "$H" all
equal "$(ls "$H")" loose
quota "$H" --each 2M
"$DFS" snapshot restore "$H" all
equal "$(limit "$H/ann") $(limit "$H/bob") $(usage "$H/ann")" "8 false 2 true $((5 * MIB)) 1"
rm -r "$H"
ends_with 0 'for each subdirectory .* is restored' "$DFS" snapshot restore "$H" all
cp -r "$H" "$M1/copy"
PATH=$ROOT:$PATH sh -s "$M1/copy" <<< "$settings"
equal "$("$DFS" settings "$M1/copy")" "$settings"

say "after a failover and a restore of the metadata"
restart_leader
reload_metadata
equal "$("$DFS" settings "$H")" "$settings"
user 1502 mkdir "$H/later"
exceeds write_as 1502 "$H/later/f" 3
ends_with 0 'over this quota' "$DFS" quota rm "$H/ann"
ends_with 4 "parent's default" "$DFS" quota rm "$H/ann"
"$DFS" quota rm "$H" --each
write_as 1502 "$H/later/f" 3
equal "$(fields .path quota ls "$H")" ''
