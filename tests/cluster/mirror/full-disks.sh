#!/bin/bash
# A mirror whose disk fills up says so, and can be promoted as it is. A source that is too full for snapshots says so, unless the update
# frees space, and can still hand everything over in a planned switch.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/mirror.sh"
A=$M1/home B=$S/home
up_on_small_disks "$A"
mkdir "$A"
fill "$A/changed" 8
fill "$A/removed" 1
standby mirror add "$(url "$A")" "$B" --no-timer -q

say "the target's disk fills up during an update"
before=$(manifest "$A")
rm "$A/removed"
overwrite "$A/changed"
fill "$A/new" 100
ends_with 1 'space' sync_with_fault "$B" 9000000 "$(filling target-disk)"
standby mirror promote "$B" --offline -q
equal "$(manifest "$B")" "$before"
rm "$ROOT/target-disk/filler"
follows() { standby mirror demote "$B" "$(url "$A")" --no-timer -q; }
until_true 60 follows || fail "no update although there is space again"
same_trees "$A" "$B"

say "the source's disk is full of what the mirror's snapshot holds"
refuses_snapshots() { ! snapshot create "$M1/probe" "probe$RANDOM$RANDOM" 2> /dev/null; }
takes_snapshots() { ! refuses_snapshots; }
mkdir "$M1/probe"
"$DFS" keep "$M1" --days 0 > /dev/null
"$DFS" trash purge "$M1" --yes > /dev/null
eval "$(filling source-disk)"
truncate -s -30M "$ROOT/source-disk/filler"
until_true 60 refuses_snapshots || fail "a full cluster takes snapshots"
rm "$A/new"
until_true 60 status_has 'holding up to 100 MiB' || fail "the removal, which is sent in the background, does not arrive"
standby mirror sync "$B" -q
until_true 60 takes_snapshots || fail "the space does not come back"
same_trees "$A" "$B"

say "the source's disk is full"
rm "$ROOT/source-disk/filler"
echo last > "$A/last"
"$DFS" sync "$A"
eval "$(filling source-disk)"
until_true 60 refuses_snapshots || fail "a full cluster takes snapshots"
ends_with 1 'less than a tenth' standby mirror sync "$B"
ends_with 1 'less than a tenth' standby mirror add "$(url "$A")" "$S/second" --no-timer
[ ! -e "$S/second" ] || fail "a refused mirror has left its directory"
"$DFS" mirror demote "$A" --no-timer -q
ends_with 0 'has all that the source had' standby mirror promote "$B" --planned
same_trees "$A" "$B"
