#!/bin/bash
# A secure group of release 696f545 holds cold data, also in snapshots, and goes on encoding what untar, git, SQLite and fio write. It is
# upgraded meanwhile, and its mounts are replaced in use. Stores of both versions encode together, and old fragments are enough to read from.
# No program sees an error. After each step the snapshots are unchanged and a mirror of that release follows.
. "$(dirname "$0")/../lib.sh"
. "$here/long/upgrade_steps.sh"
old=${DFS_OLD_BUILD:-$(old_release 696f545)}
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
equal "$(upgrade_status .format)" 16
start_workloads "$M1/work" "$M2/work"
as_old nothing_is_lost before

for id in store1 name1 store2 name2; do
  upgrade_daemon "$id"
  nothing_is_lost "after-$id"
done
say "both versions encode"
in_both "$M1/kept" kept edit_files
all_are_cold
for id in name3 store3 store4; do
  upgrade_daemon "$id"
  nothing_is_lost "after-$id"
done

DFS_SSH=$(ssh_with new)
"$DFS" remount "$M1"
nothing_is_lost one-remounted
equal "$(upgrade_status '.format, (.olderMounts | length)' | paste -sd ' ')" "16 1"
reads_without_a_fragment
ask upgrade finalize --yes
equal "$(upgrade_status '.format > 16 and .format == ([.daemons[].format] | max)')" true
nothing_is_lost finalized

rm {"$MODEL","$M2"}/kept/clone
in_both "$M2/kept" kept edit_files
"$DFS" remount "$M2"
all_are_cold
nothing_is_lost both-remounted
equal "$(upgrade_status '.olderMounts | length')" 0
finish_upgrade
