#!/bin/bash
# A store whose disk is mounted after its daemon has started waits for it, and nothing is written below the mount point or over the
# store. One whose disk is lost says what to do, and begins anew only when told.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 1 --replicas 1
for i in 1 2 3 4; do head -c 1000000 /dev/urandom > "$M1/old$i"; done
sync "$M1"/old*
(cd "$M1" && md5sum old*) > "$ROOT/sums"
dev down
mv "$ROOT/c/store1" "$ROOT/disk"
mkdir "$ROOT/c/store1"
up & starting=$!
asked() { grep -q "touch $ROOT/c/store1/new-store" "$ROOT/c/log/store1.log"; }
until_true 30 asked || fail "the store does not say what it misses"
told() { "$DFS" status --root "$ROOT/c" | grep -q STORE_EMPTY; }
until_true 10 told || fail "dfs status does not tell of it"
[ -z "$(ls "$ROOT/c/store1")" ] || fail "written below the mount point: $(ls "$ROOT/c/store1")"
mount --bind "$ROOT/disk" "$ROOT/c/store1"
wait $starting || fail "the cluster does not start"
until_true 30 healthy || fail "not healthy with its disk"
(cd "$M1" && md5sum --quiet -c "$ROOT/sums")

say "a disk that is mounted over a store at work"
mkdir "$ROOT/other"
mount --bind "$ROOT/other" "$ROOT/c/store1"
for i in 1 2 3 4; do head -c 1000000 /dev/urandom > "$M1/new$i"; done
sync "$M1"/new*
(cd "$M1" && md5sum new*) >> "$ROOT/sums"
[ -z "$(ls "$ROOT/other")" ] || fail "written into the other disk: $(ls "$ROOT/other")"
umount "$ROOT/c/store1"
dev down
up
(cd "$M1" && md5sum --quiet -c "$ROOT/sums")

say "a store that is lost"
dev kill store1
umount "$ROOT/c/store1"
code=0
dev start store1 2> "$ROOT/err" || code=$?
[ $code = 8 ] && grep -q "dfs dev start --new store1" "$ROOT/err" || fail "start: $code $(cat "$ROOT/err")"
dev start store1 --new
joined() {
  "$DFS" status --root "$ROOT/c" --json |
    python3 -c 'import json, sys; sys.exit(len(json.load(sys.stdin)["stores"]) != 3)'
}
until_true 20 joined || fail "the new store does not join"
[ ! -e "$ROOT/c/store1/new-store" ] || fail "the word stays"
