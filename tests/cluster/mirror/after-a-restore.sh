#!/bin/bash
# After `dfs load` the last copies of some mirrors lack data. An update repairs one by sending what is lost. Another, which has half an
# update too, can be promoted: it names the files that it had to leave out.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/mirror.sh"
up --open --nameservers 1 --stores 1 --mounts 1
standby_dev up --stores 1
without_ssh
A=$S/home
"$DFS" keep "$M1" --days 0 > /dev/null
mkdir "$A"
fill "$A/kept" 4
fill "$A/lost" 1
for copy in repaired promoted; do "$DFS" mirror add "$(url "$A")" "$M1/$copy" --keep 1 --no-timer -q; done
rm "$A/lost"
fill "$A/lost" 1
mkdir "$A/more"
truncate -s 4M "$A"/more/thin{1..17} # these count as enough for a checkpoint
fill "$A/more/data" 1
fill "$A/tail" 1
DFS_SSH="python3 $here/lib/stream_fault.py 3000000 end $DFS_SSH" ends_with 6 ended "$DFS" mirror sync "$M1/promoted"
equal "$(fields .state mirror status "$M1/promoted")" interrupted
ask dump "$ROOT/dump" > /dev/null
for copy in repaired promoted; do "$DFS" mirror sync "$M1/$copy" -q; done
sleep 20 # until the stores have deleted the old blocks

dev down > /dev/null
rm -r "$ROOT/c/name1"
load_backup "$ROOT/dump" --data "$ROOT/c/name1" --yes > /dev/null
dev up > /dev/null
ends_with 1 'Input/output' cat "$M1/repaired/lost"

say "an update sends what is lost"
[ "$(fields .receivedBytes mirror sync "$M1/repaired" --yes)" -lt $((4 * MIB)) ] || fail "it sends what is there"
same_trees "$A" "$M1/repaired"

say "a promotion leaves it out"
ends_with 3 'promoted/lost: its data is lost' "$DFS" mirror promote "$M1/promoted" --offline
equal "$(ls "$M1/promoted")" kept
cmp "$A/kept" "$M1/promoted/kept"
"$DFS" mirror demote "$M1/promoted" "$(url "$A")" --no-timer --yes -q
same_trees "$A" "$M1/promoted"
