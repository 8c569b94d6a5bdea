#!/bin/bash
# The names are backed up by themselves and come back after their directory is deleted. With nothing running, every synced byte can be had
# from the disks, which do not change.
. "$(dirname "$0")/../lib.sh"
DFS_BACKUP_EVERY=2s DFS_BACKUPS_KEPT=2 DFS_BACKUP_DIR=$ROOT/backups up --stores 3 --mounts 1 --replicas 2
C=$ROOT/c
tree() { python3 "$here/../compat/tree.py" "$@"; }
same_tree() { tree manifest "$1/tree" | diff "$ROOT/manifest" - || fail "the tree in $1 differs"; }
disks() { find "$C"/name? "$C"/store? -printf '%p %s %T@ %C@\n' | sort; }
mkdir "$M1/tree"
tree make "$M1/tree"
python3 -c "import os; os.removexattr('$M1/tree/small/f011', 'user.long')" # more than a local disk takes
tree manifest "$M1/tree" > "$ROOT/manifest"

say "backups"
until_true 30 status_has "^backup .* on store[1-3], store[1-3], store[1-3], $ROOT/backups" || fail "none is made by itself"
ask dump "$ROOT/names.dump"
for _ in 1 2; do sleep 1; ask dump --to-stores; done
two() { [ "$(find "$ROOT/backups" -name '*.dump' | wc -l)" = 2 ]; }
until_true 10 two || fail "not two are kept: $(ls "$ROOT/backups")"
each_name_server kill
DFS_BACKUP_EVERY=0 each_name_server start

say "all is killed amid writes"
python3 "$here/load.py" "$M1/later" "$ROOT/journal" 60 1 2> /dev/null & load=$!
await_load "$ROOT/journal"
sleep 2
echo "only after the backup" | dd of="$M1/note" conv=fsync status=none
leader=$(of_leader data) # a follower may lag
jq '.nameservers[], .stores[] | .pid | select(. > 0)' "$C/cluster.json" | xargs kill -9
dev kill mount1
wait $load || true
disks > "$ROOT/disks"

say "rescue"
"$DFS" rescue --data "$leader" "$C"/store? --to "$ROOT/all"
same_tree "$ROOT/all"
python3 "$here/load.py" verify "$ROOT/all/later" "$ROOT/journal"
"$DFS" rescue --data "$C"/store[23] --to "$ROOT/old"
same_tree "$ROOT/old"
grep -rq "only after the backup" "$ROOT/old/dfs-loose-blocks" || fail "what came after the backup is not there"
ends_with 3 'on none of these stores' "$DFS" rescue --data "$C/store1" --backup "$ROOT/names.dump" --to "$ROOT/part"
ends_with 1 'is not empty' "$DFS" rescue --data "$C/store1" --to "$ROOT/all"
disks | diff "$ROOT/disks" - || fail "a rescue has changed the disks"

say "rescue from damaged disks"
mkdir "$ROOT/bad"
cp -a --sparse=always "$C"/name1 "$C"/store? "$ROOT/bad"
truncate -s 12288 "$ROOT"/bad/store1/index/tree-?
rm "$ROOT"/bad/store2/{identity*,index/tree-a}
dd if=/dev/urandom of="$ROOT/bad/name1/store/data.mdb" bs=4096 seek=2 count=400 conv=notrunc status=none
ends_with 3 'looking for a backup' "$DFS" rescue --data "$ROOT"/bad/* --to "$ROOT/still"
same_tree "$ROOT/still"

say "restore"
ends_with 1 'is not empty' load_backup "$C/store2" --data "$C/name1" --yes
rm -rf "$C"/name?
head -c -20 "$ROOT/names.dump" > "$ROOT/cut.dump"
ends_with 1 'is truncated' load_backup "$ROOT/cut.dump" --data "$C/name1" --yes
ends_with 0 'repeat the command with --yes' load_backup "$ROOT"/backups/* --data "$C/name1"
load_backup "$C/store2" --data "$C/name1" --yes
up
same_tree "$M1"
[ ! -e "$M1/note" ] || fail "the backup has what came after it"
echo new | dd of="$M1/new" conv=fsync status=none
until_true 60 status_has ' 0 with fewer copies, 0 waiting' || fail "the chains are not whole"
ends_with 0 'blocks are kept' ask fsck --repair --yes
ends_with 0 '0 errors, 0 warnings' ask fsck --repair --discard-kept --yes
same_tree "$M1"
