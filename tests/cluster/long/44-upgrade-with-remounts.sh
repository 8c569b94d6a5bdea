#!/bin/bash
# A secure group made by release 05f85fe, or by the build in $DFS_OLD_BUILD, with snapshots and a mirror on a cluster of that release, is
# upgraded under untar, git, SQLite and fio, and its mounts are replaced in use. The first cold rule finalizes the upgrade, and the old data
# is encoded. No program sees an error. After each step the snapshots are unchanged and the mirror follows.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/group.sh"
. "$here/lib/cold.sh"
. "$here/lib/mirror.sh"
. "$here/long/workloads.sh"
. "$here/long/old_release.sh"
old=${DFS_OLD_BUILD:-$(old_release 05f85fe)}
as_old() { DFS=$old/tools/dfs DFS_MOUNT=$old/fuse-client/dfs-mount "$@"; }
upgrade_status() { ask upgrade status --json | jq -r "$1"; }

as_old up --closed --nameservers 3 --stores 4 --mounts 2 --replicas 2
mkdir "$M1/work"
create 3 kept/{a,b,c,d,changing}
as_old standby_dev up --closed --stores 1
start_sshd
as_old authorize old "$M1/kept"
authorize new "$M1/kept"
DFS_SSH=$(ssh_with old)
export DFS_SSH
as_old standby mirror add "$(url "$M1/kept")" "$S/kept" --no-timer -q
old_format=$(upgrade_status .format)
start_workloads "$M1/work" "$M2/work"

declare -A expected
change_file() { echo "$1" | dd of=changing bs=1000 seek=$((${#expected[@]} * 100)) conv=notrunc,fsync status=none; }
nothing_is_lost() { # STEP
  local name
  say "checking: $1"
  await_complete 3
  await_healthy
  snapshot create "$M1/kept" "$1"
  expected[$1]=$(manifest "$M1/kept")
  in_both "$M1/kept" kept change_file "$1"
  for name in before "$1"; do is_unchanged "$name"; done
  matches_model "$M2"
  as_old standby mirror sync "$S/kept" -q
  same_trees "$M2/kept" "$S/kept"
  check_workloads
}
is_unchanged() { diff <(echo "${expected[$1]}") <(manifest "$M2/kept/.snap/$1") || fail "the snapshot $1 has changed"; }
as_old nothing_is_lost before

ends_with 1 'cannot keep cold data yet' policy set "$M1/kept" --cold 2+1 --yes
for id in name{1..3} store{1..4}; do
  terminate "$id"
  dev start "$id"
  equal "$(readlink "/proc/$(of "$id" pid)/exe" | grep -c "^$old/")" 0
  nothing_is_lost "after-$id"
done
DFS_SSH=$(ssh_with new)
"$DFS" remount "$M1"
nothing_is_lost one-remounted
equal "$(upgrade_status '.format, (.olderMounts | length)' | paste -sd ' ')" "$old_format 1"

policy set "$M1" --cold 2+1 --after 0 --yes
equal "$(upgrade_status '.format == ([.daemons[].format] | max)')" true
await_code 2+1 "$M1"/kept/{a,b,c,d}
nothing_is_lost cold
in_both "$M2/kept" kept edit_files
"$DFS" remount "$M2"
nothing_is_lost both-remounted
equal "$(upgrade_status '.olderMounts | length')" 0
restart_leader
nothing_is_lost failed-over

finish_workloads
for name in "${!expected[@]}"; do is_unchanged "$name"; done
