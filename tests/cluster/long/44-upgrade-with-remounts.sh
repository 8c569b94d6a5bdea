#!/bin/bash
# A secure group made by release 05f85fe, or by the build in $DFS_OLD_BUILD, with snapshots and a mirror on a cluster of that release, is
# upgraded under untar, git, SQLite and fio, and its mounts are replaced in use. The first cold rule raises the format, and the old data
# is encoded. No program sees an error. After each step the snapshots are unchanged and the mirror follows.
. "$(dirname "$0")/../lib.sh"
. "$here/long/upgrade_steps.sh"
old=${DFS_OLD_BUILD:-$(old_release 05f85fe)}

start_old_group
old_format=$(upgrade_status .format)
start_workloads "$M1/work" "$M2/work"
as_old nothing_is_lost before

ends_with 1 'cannot keep cold data yet' policy set "$M1/kept" --cold 2+1 --yes
for id in name{1..3} store{1..4}; do
  upgrade_daemon "$id"
  nothing_is_lost "after-$id"
done
DFS_SSH=$(ssh_with new)
"$DFS" remount "$M1"
nothing_is_lost one-remounted
equal "$(upgrade_status '.format, (.olderMounts | length)' | paste -sd ' ')" "$old_format 1"

policy set "$M1" --cold 2+1 --after 0 --yes
equal "$(upgrade_status .format)" 16 # only an explicit finalize goes further
await_code 2+1 "$M1"/kept/{a,b,c,d}
nothing_is_lost cold
in_both "$M2/kept" kept edit_files
"$DFS" remount "$M2"
nothing_is_lost both-remounted
equal "$(upgrade_status '.olderMounts | length')" 0
ask upgrade finalize --yes
equal "$(upgrade_status '.format == ([.daemons[].format] | max)')" true
finish_upgrade
