#!/bin/bash
# A secure group of release 9cc607d is upgraded under untar, git, SQLite and fio, with a step back before it is finalized. Its mounts are
# replaced in use. No program sees an error. After each step the snapshots are unchanged and a mirror of that release follows.
# The cluster holds cold data. Stores of both releases encode together, and the old fragments are enough to read from.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/cluster/long/upgrade_steps.sh
. "$here/long/upgrade_steps.sh"
all_are_cold() { await_code 2+1 "$M1"/kept/{a,b,c,d}; }
reads_without_a_fragment() { # of a file that the old release encoded
  local store
  store=$(holder "$M1/kept/d" 0)
  terminate "$store"
  matches_model "$M1"
  matches_model "$M2"
  dev start "$store"
}

start_old_group
as_old policy set "$M1" --cold 2+1 --after 0 --yes
as_old all_are_cold
equal "$(upgrade_status .format)" 17
start_workloads "$M1/work" "$M2/work"
as_old nothing_is_lost before

for id in name1 store1 name2 store2; do
  upgrade_daemon "$id"
  await_healthy
done
nothing_is_lost half-way
say "both releases encode"
in_both "$M1/kept" kept edit_files
all_are_cold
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
reads_without_a_fragment
rm {"$MODEL","$M2"}/kept/clone
in_both "$M2/kept" kept edit_files
"$DFS" remount "$M2"
all_are_cold
nothing_is_lost both-remounted
equal "$(upgrade_status '.olderMounts | length')" 0
ask upgrade finalize --yes
equal "$(upgrade_status .format)" 18
finish_upgrade
