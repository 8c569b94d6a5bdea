#!/bin/bash
# A secure group made by release 8b234eb, with snapshots, a schedule, quotas and a restricted client, gets the documented rolling upgrade
# under untar, git, SQLite and fio. No program sees an error. After each step the snapshots are unchanged and the quotas hold, through the
# old mounts and a new one. Then it is mirrored.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/group.sh"
. "$here/lib/quota.sh"
. "$here/lib/mirror.sh"
. "$here/long/workloads.sh"
. "$here/long/old_release.sh"
old=$(old_release 8b234eb)
as_old() { DFS=$old/tools/dfs DFS_MOUNT=$old/fuse-client/dfs-mount "$@"; }
upgrade_status() { ask upgrade status --json | jq -r "$1"; }

as_old up --closed --nameservers 3 --stores 3 --mounts 2 --replicas 2
mkdir "$M1/work" "$M1/kept"
python3 "$here/../compat/tree.py" make "$M1/archive"
as_old snapshot create "$M1/archive" old
archive=$(manifest "$M1/archive")
rm -r "$M1/archive/small"
fill "$M1/kept/large" 6
as_old quota "$M1/work" 2G --inodes 100000
as_old quota "$M1/kept" 1G
declare -A expected
take_snapshot() { # NAME: and overwrite what it shares with the live files
  snapshot create "$M1/kept" "$1"
  expected[$1]=$(manifest "$M1/kept")
  overwrite "$M1/kept/large"
  echo "$1" >> "$M1/kept/steps"
}
as_old take_snapshot first
as_old snapshot schedule "$M1/work" --every 1m --keep 3
as_old mount_restricted /kept
mounts=("$M1" "$M2")
# This release has no remount socket. One that another test's newer mount left under the same device number would make `dfs` take the old
# mount for a crashed one. A machine that is being upgraded has run no newer mount.
for mount in "${mounts[@]}" "$ROOT/restricted"; do rm -f "/run/dfs/mounts/$(stat -c %d "$mount").remount"; done
equal "$(upgrade_status .format)" 7
start_workloads "$M1/work" "$M2/work"

are_unchanged() { # MOUNT SNAPSHOT...
  local name
  for name in "${@:2}"; do
    diff <(echo "${expected[$name]}") <(manifest "$1/kept/.snap/$name") || fail "$1: the snapshot $name has changed"
  done
}
nothing_is_lost() { # STEP
  local mount
  await_complete 3
  await_healthy
  take_snapshot "$1"
  for mount in "${mounts[@]}"; do
    are_unchanged "$mount" first "$1"
    exceeds fallocate -l 3G "$mount/work/too-large"
    equal "$(tail -n 1 "$mount/kept/steps")" "$1"
  done
  equal "$(tail -n 1 "$ROOT/restricted/steps")" "$1"
  check_workloads
}
upgrade() { # ID
  say "upgrading $1"
  terminate "$1"
  dev start "$1"
  equal "$(readlink "/proc/$(of "$1" pid)/exe" | grep -c "^$old/")" 0
  nothing_is_lost "after-$1"
}
nothing_is_lost before

# A new member leads beside old ones, and an old one beside new ones.
upgrade name1
[ "$(leader)" = name1 ] || ask group lead name1
nothing_is_lost new-leader
upgrade name2
[ "$(leader)" = name3 ] || ask group lead name3
nothing_is_lost old-leader
upgrade name3
mkdir "$ROOT/new"
"$DFS_MOUNT" "$ROOT/new" --nameserver "$(name_servers address | paste -sd ,)" --log-file "$ROOT/c/log/new.log"
mounts+=("$ROOT/new")
for id in store1 store2 store3; do upgrade $id; done
equal "$(upgrade_status '.format, (.olderMounts | length)' | paste -sd ' ')" "7 3"

say "finalizing"
ask upgrade finalize --yes
equal "$(upgrade_status '.format == ([.daemons[].format] | max)')" true
nothing_is_lost finalized
restart_leader
nothing_is_lost failed-over

say "old snapshots are restored and compared, and a mirror is made"
snapshot restore "$ROOT/new/archive" old
ends_with 0 large "$DFS" snapshot diff "$ROOT/new/kept" first finalized
standby_dev up --closed --stores 1
start_sshd
authorize pull "$ROOT/new/kept"
DFS_SSH=$(ssh_with pull) standby mirror add "$(url "$ROOT/new/kept")" "$S/kept" --no-timer -q
same_trees "$M2/kept" "$S/kept"

finish_workloads
diff <(echo "$archive") <(manifest "$M2/archive")
are_unchanged "$ROOT/new" "${!expected[@]}"
[ -n "$(snapshots_of "$M1/work" '*-*')" ] || fail "the schedule has taken no snapshot"
counts_agree() { [ "$(fields .inodes du "$ROOT/new/work")" = "$(find "$ROOT/new/work" -mindepth 1 -printf '%i\n' | sort -u | wc -l)" ]; }
until_true 30 counts_agree || fail "the quota counts other inodes than there are: $(usage "$ROOT/new/work")"
