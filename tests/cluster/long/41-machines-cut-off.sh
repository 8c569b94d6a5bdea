#!/bin/bash
# The leader's machine, with its store and its mount, is silently cut off for five seconds, again and again for $DFS_SECONDS (600),
# under untar, git, SQLite and fio on two of the machines: no program sees an error, and nothing is lost.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
. "$here/lib/group.sh"
. "$here/lib/partition.sh"
. "$here/long/workloads.sh"
machines_up
start_workloads "$ROOT/host1/mnt" "$ROOT/host2/mnt"

cuts=0 end=$((SECONDS + ${DFS_SECONDS:-600}))
while [ $SECONDS -lt $end ]; do
  victim=$(leader)
  cut_off "$victim"
  cuts=$((cuts + 1))
  sleep 5
  reconnect "$victim"
  await_complete 3
  await_healthy # one failure at a time: its store has caught up
  check_workloads
done
say "$cuts machines cut off"
finish_workloads
