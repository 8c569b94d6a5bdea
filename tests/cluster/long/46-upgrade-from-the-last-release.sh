#!/bin/bash
# A secure group of release 9cc607d is upgraded under untar, git, SQLite and fio, with a step back before it is finalized. Its mounts are
# replaced in use. No program sees an error. After each step the snapshots are unchanged and a mirror of that release follows.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/cluster/long/upgrade_steps.sh
. "$here/long/upgrade_steps.sh"
old=${DFS_OLD_BUILD:-$(old_release 9cc607d)}

start_old_group
equal "$(upgrade_status .format)" 17
start_workloads "$M1/work" "$M2/work"
as_old nothing_is_lost before

for id in name1 store1 name2 store2; do
  upgrade_daemon "$id"
  await_healthy
done
nothing_is_lost half-way
for id in name1 store1; do
  terminate "$id"
  as_old dev start "$id"
done
nothing_is_lost a-step-back
for id in name1 name3 store1 store3 store4; do
  upgrade_daemon "$id"
  await_healthy
done
nothing_is_lost all-daemons

DFS_SSH=$(ssh_with new)
"$DFS" remount "$M1"
nothing_is_lost one-remounted
equal "$(upgrade_status '.format, (.olderMounts | length)' | paste -sd ' ')" '17 1'
"$DFS" remount "$M2"
ask upgrade finalize --yes
equal "$(upgrade_status .format)" 18
finish_upgrade
