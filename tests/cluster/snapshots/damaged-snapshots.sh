#!/bin/bash
# A loaded backup brings back a snapshot whose blocks were overwritten or deleted since. Reading them fails, so does a rollback, and load
# and fsck name the snapshot and not an intact live file. Data appended since the backup is kept until fsck is told to discard it.
. "$(dirname "$0")/../lib.sh"
up --nameservers 1 --stores 1 --mounts 1 --replicas 1
D=$M1/d
fill() { dd if=/dev/urandom of="$1" bs=1M count="$2" iflag=fullblock conv=notrunc,fsync status=none; }
said() { grep -q -- "$1" "$ROOT/said" || fail "no '$1' in: $(cat "$ROOT/said")"; }
stores_less_than() { [ "$(du -sm "$ROOT/c/store1/segments" | cut -f1)" -lt "$1" ]; }
mkdir -p "$D/sub"
fill "$D/sub/overwritten" 1
fill "$D/replaced" 4
echo same > "$D/same"
echo first > "$M1/log"
"$DFS" snapshot create "$D" monday
fill "$D/replaced" 4
cp "$D/replaced" "$ROOT/replaced"
ask dump --to-stores
"$DFS" snapshot rm "$D" monday
fill "$D/sub/overwritten" 1
fill "$M1/log" 3
until_true 60 stores_less_than 11 || fail "the snapshot's block is not deleted"

dev down
rm -r "$ROOT/c/name1"
ends_with 0 '^/d/.snap/monday/sub/overwritten: overwritten' load_backup "$ROOT/c/store1" --data "$ROOT/c/name1" --yes
up
ends_with 1 'Input/output error' cat "$D/.snap/monday/sub/overwritten"
ends_with 0 same cat "$D/.snap/monday/same"
until_true 60 status_has ' 0 with fewer copies, 0 waiting' || fail "the chains are not whole"
ends_with 4 '^error: /d/.snap/monday/sub/overwritten: overwritten' ask fsck -v
said '^error: block [0-9]* of /d/.snap/monday/replaced (piece 0) is lost'
said '1 blocks keep data past the end'

echo other > "$D/same"
"$DFS" snapshot restore "$D" monday &> "$ROOT/said" && fail "the rollback reports success"
said sub/overwritten
said d/replaced
[ "$(cat "$D/same")" = same ] || fail "damaged files keep an intact one from being restored"
cmp "$D/replaced" "$ROOT/replaced" || fail "the rollback has replaced an intact file"

"$DFS" snapshot rm "$D" monday
ends_with 0 ' 0 errors' ask fsck --repair --discard-kept --yes
until_true 60 stores_less_than 8 || fail "the kept data is not freed"
