#!/bin/bash
# A cluster that takes no more writes still encodes its data, and has room again afterwards.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/cold.sh"
for store in store{1,2,3}; do small_disk "$store" 300M; done
up_machines 3 --replicas 3 --mounts 2
mkdir "$M1/d"
fill "$ROOT/piece" 8
write() { dd if="$ROOT/piece" of="$M1/$1" bs=1M conv=fsync status=none; }
count=0
while write "d/$count" 2> "$ROOT/error"; do ((++count < 40)) || fail "the disks never fill"; done
grep -q 'No space' "$ROOT/error" || fail "$(cat "$ROOT/error")"
mv "$M1/d/$count" "$M1/partial"
full=$(stored_kib)

say "$count files fill the disks"
policy set "$M1/d" --cold 2+1 --after 0 --yes
policy wait "$M1/d" --timeout 5m
equal "$(codes_of "$M1"/d/*)" 2+1
await_space 30 $((full * 6 / 10))
until_true 30 write more || fail "there is no room"
for file in "$M2"/d/*; do cmp "$ROOT/piece" "$file"; done
await_consistent
