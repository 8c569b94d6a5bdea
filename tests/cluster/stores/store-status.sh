#!/bin/bash
# Status keeps long names apart, counts a shared disk once and names a slow store. A store that waits for its disk logs one line.
. "$(dirname "$0")/../lib.sh"

name='a-store-with-a-long-name'
start_store() { # DIRECTORY
  "$DFS_BUILD/storaged/dfs-storaged" --data "$1" --name $name --nameserver "$(member nameservers address)" \
    --listen "unix:$ROOT/store.sock" 2> "$ROOT/store.log" &
  store=$!
}
mebibytes() { df -m --output=size "$1" | tail -n 1; }
up --stores 2 --mounts 1 --replicas 2
start_store "$ROOT/elsewhere/store"
until_true 60 status_has "$name  online .*latency .* ms.*serves [1-9]" || fail "no line for the new store"
[ "$(mebibytes "$M1")" -le $(($(mebibytes "$ROOT") / 2 + 1)) ] || fail "df counts one disk twice"
ends_with 0 "mount1  */lock" flock "$M1/lock" "$DFS" locks "$M1"

say "a store that stalls"
while [ -d "$ROOT" ] && [ ! -e "$ROOT/enough" ] && kill -STOP $store; do
  sleep 0.7
  kill -CONT $store
  sleep 0.05
done &
brake=$!
metric_has() { grep -q "$1" <<< "$(status_page "http://$(of_leader http)/metrics")"; }
until_true 60 status_has "STORE_SLOW  $name is slow" || fail "it is not named"
until_true 30 metric_has "^dfs_nameserver_store_slow{store=.$name.*} 1" || fail "no metric names it"
metric_has '^dfs_nameserver_store_latency_seconds{store="store1"' || fail "no latency in the metrics"
touch "$ROOT/enough"
wait $brake
until_true 60 healthy || fail "it is still called slow"

say "a store without its disk"
kill $store
wait $store
until_true 30 status_has "$name  offline"
start_store "$ROOT/empty"
until_true 30 grep -q new-store "$ROOT/store.log"
sleep 2
! grep RpcSystem "$ROOT/store.log" || fail "noise buries the advice"
kill $store
