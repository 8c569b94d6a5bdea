#!/bin/bash
# What the commands say about zones, cold files on the other class, and drains that would cost history.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/cold.sh"
for store in store{1,2,3,4}; do small_disk "$store" 300M; done
up_machines 4 --replicas 2 --mounts 1
for n in 1 2 3 4; do
  dev kill "store$n"
  DFS_ZONE=room$((n % 2)) dev start "store$n"
done
until_true 120 healthy || fail "$(ask status)"
"$DFS" keep "$M1" --min-age 0s > /dev/null

say "a code that does not survive the loss of a room asks first"
create 4 archive/a
ends_with 8 "but not of a zone" "$DFS" policy set "$M1/archive" --cold 2+1 --after 0 < /dev/null
policy set "$M1/archive" --cold 2+2 --after 0
equal "$("$DFS" policy show "$M1/archive" --json | jq -c '.entries[0] | [.zoneFailures, .coldZoneFailures]')" '[1,1]'
await_code 2+2 "$M1/archive/a"
policy set "$M1/archive" --cold 2+1 --yes
until_true 30 status_has CODE_LACKS_ZONES || fail "$(ask status)"
policy set "$M1/archive" --cold off --yes
await_code replicas "$M1/archive/a"

say "a drain waits rather than empty the trash, until it is forced"
ends_with 0 "It fits, and no history expires" ask node drain store1
create 8 removed
rm "$M1/removed" "$MODEL/removed"
create 4 data/{1..30}
room=$(df -m --output=avail "$ROOT/c/store3/" | tail -1)
fallocate -l $((room - 100))M "$ROOT/c/store3/other-data"
is_stuck() { [[ $(ask node drain store1) = *"cannot move yet"* ]]; }
until_true 20 is_stuck || fail "$(ask node drain store1)"
ends_with 0 "With --force it" ask node drain store1
ask node drain store1 --yes > /dev/null
until_true 60 status_has "add a store" || fail "$(ask status)"
ends_with 0 removed "$DFS" trash ls "$M1"
rm "$ROOT/c/store3/other-data"
until_true 120 status_has STORE_DRAINED || fail "$(ask status)"
matches_model "$M1"
