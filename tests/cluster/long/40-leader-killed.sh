#!/bin/bash
# The leader of three name servers is killed every five seconds, for $DFS_SECONDS (600), under untar, git, SQLite and fio on two mounts:
# no program sees an error, and nothing is lost.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
. "$here/lib/group.sh"
. "$here/long/workloads.sh"
up --nameservers 3 --stores 3 --mounts 2 --replicas 2
start_workloads "$M1" "$M2"
has_leader() { victim=$(leader) && [ -n "$victim" ]; }

kills=0 end=$((SECONDS + ${DFS_SECONDS:-600}))
while [ $SECONDS -lt $end ]; do
  sleep 5 & pace=$!
  until_true 30 has_leader || fail "no leader"
  dev kill "$victim"
  kills=$((kills + 1))
  sleep $((kills % 3)) # it returns before, during or after the election
  dev start "$victim"
  check_workloads
  wait $pace
done
say "$kills leaders killed"
finish_workloads
