#!/bin/bash
# A store that is away holds up its own files alone: neither stores into a mapping that nobody can have, nor more read-ahead than the
# kernel sends at a time, keep anybody from the files of the others.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 2 --replicas 1
for i in $(seq 56); do head -c 3M /dev/zero > "$M1/f$i"; done
"$DFS" sync "$M1"
on() { for f in "$M1"/f*; do case $("$DFS" where "$f") in *"$1"*) basename "$f" ;; esac; done; }
dead=store2 living=store1
[ "$(on $dead | wc -l)" -ge 28 ] || { dead=store1 living=store2; }
mapfile -t away < <(on $dead)
mapfile -t there < <(on $living)
# Each is three READs, and the kernel has 64 under way.
if [ ${#away[@]} -lt 22 ] || [ ${#there[@]} -lt 3 ]; then fail "the files lie on one store: ${#away[@]}, ${#there[@]}"; fi
cat "$M1/${away[0]}" "$M1/${there[0]}" > /dev/null

python3 - "$M1/${away[0]}" "$ROOT/mapped" <<'P' & mapper=$!
import mmap, os, sys, time
m = mmap.mmap(os.open(sys.argv[1], os.O_RDWR), 4096)
m[0]
open(sys.argv[2], 'w').close()
while os.path.exists(sys.argv[2]):
    time.sleep(0.05)
m[0] = 65
open(sys.argv[2], 'w').close()
time.sleep(100)
P
until_true 10 test -e "$ROOT/mapped" || fail "no mapping"
dev kill $dead
rm "$ROOT/mapped"
until_true 10 test -e "$ROOT/mapped" || fail "no store into the mapping"
timeout -s KILL 30 stat "$M2/${away[0]}" > "$ROOT/stat" 2>&1 & asker=$!
sleep 1
say "a mapped page of a file on the dead store is wanted by the other mount"
timeout -s KILL 8 dd if=/dev/zero of="$M2/${there[0]}" bs=4k count=1 conv=notrunc status=none || fail "the living file cannot be written"
timeout -s KILL 8 cat "$M1/${there[0]}" > /dev/null || fail "the living file cannot be read"

say "${#away[@]} programs read files of the dead store"
readers=()
for f in "${away[@]}"; do for m in "$M1" "$M2"; do cat "$m/$f" > /dev/null 2>&1 & readers+=($!); done; done
sleep 3
timeout -s KILL 8 cat "$M1/${there[1]}" > /dev/null || fail "living files cannot be read beside them"
kill -9 "${readers[@]}"
sleep 1
timeout -s KILL 8 cat "$M1/${there[2]}" > /dev/null || fail "living files cannot be read after them"

dev start $dead
for f in "${away[@]}"; do timeout 60 cat "$M1/$f" > /dev/null || fail "$f is not back"; done
kill -9 $mapper $asker 2> /dev/null || true
until_true 60 healthy || fail "not healthy"
