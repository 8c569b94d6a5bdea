#!/bin/bash
# Both stores lose pages of their index, checksums and their identity, and one the end of its log. Programs notice nothing, status says what
# happened, each store can serve alone afterwards, and a rescue gets everything from the damaged disks.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 2 --replicas 2
converted() { [ "$(ask status --json | jq -c '[.stores[].format]')" = '[5,5]' ]; }
until_true 20 converted || fail "new stores are not of format 5"
zero() { dd if=/dev/zero of="$ROOT/c/$1" bs=4096 seek="$2" count="$3" conv=notrunc status=none; } # FILE PAGE COUNT
intact() { for name in a b; do dd if="$1/$name" iflag=direct bs=1M status=none | cmp - "$ROOT/$name"; done; }
for name in a b; do head -c 8388608 /dev/urandom | tee "$ROOT/$name" > "$M1/$name"; done
dev down
zero store1/index/tree-a 0 64
rm "$ROOT/c/store2/index/tree-b"
zero store1/identity 0 1
zero store1/sums/000000 0 1
zero store2/sums/000000 6 1
ends_with 0 '' "$DFS" rescue --data "$ROOT"/c/name1 "$ROOT"/c/store? --to "$ROOT/rescued"
for name in a b; do cmp "$ROOT/$name" "$ROOT/rescued/$name"; done

up
intact "$M2"
for store in store1 store2; do
  until_true 30 status_has "STORE_RECORDS_DAMAGED  on $store" || fail "status does not tell of the damage to $store: $(ask status)"
done
scrubbed() { [ "$(ask status --json | jq '[.stores[].scrub | select(.lastEnded and (.hurried | not))] | length')" = 2 ]; }
until_true 30 scrubbed || fail "the damage has caused no scrub"

say "a log that ends too early"
head -c 4096 /dev/urandom > "$ROOT/page"
for file in "$ROOT/a" "$M1/a"; do dd if="$ROOT/page" of="$file" bs=4k seek=5 conv=notrunc,fsync status=none; done
dev kill store1
rm "$ROOT/c/store1/index/tree-b" # the other one is whole again
truncate -s 0 "$(find "$ROOT/c/store1/intents" -type f | sort | tail -n 1)"
dev start store1
until_true 30 grep -q 'the intent log was damaged' "$ROOT/c/log/store1.log" || fail "the store has not noticed"
until_true 30 healthy || fail "store1 is not resynced"

say "an older copy of the index"
dev down
cp -a "$ROOT/c/store1/index" "$ROOT/older"
up
for file in "$ROOT/b" "$M1/b"; do dd if="$ROOT/page" of="$file" bs=4k seek=2100 conv=notrunc,fsync status=none; done
dev down
rm -r "$ROOT/c/store1/index"
ln -s "$ROOT/ssd/index" "$ROOT/c/store1/index"
ends_with 1 'mount that disk' "$DFS" dev up --root "$ROOT/c"
mkdir "$ROOT/ssd"
mount -t tmpfs -o size=16m ssd "$ROOT/ssd"
extra_cleanup() { umount -l "$ROOT/ssd"; }
mv "$ROOT/older" "$ROOT/ssd/index"
up
intact "$M2"
grep -q 'the block index is older' "$ROOT/c/log/store1.log" || fail "the store has not noticed"
until_true 30 healthy || fail "store1 is not resynced"

say "the disk with the index is full"
cat /dev/zero > "$ROOT/ssd/filler" 2> /dev/null || true
until_true 30 status_has STORE_INDEX_DISK_FULL || fail "status does not tell of it: $(ask status)"
[ "$(ask status --json | jq '.stores[] | select(.name == "store1").freeBytes')" = 0 ] || fail "store1 takes new data"
rm "$ROOT/ssd/filler"
until_true 30 healthy || fail "store1 stays full"
fsck_clean
dev kill store2
intact "$M2"
