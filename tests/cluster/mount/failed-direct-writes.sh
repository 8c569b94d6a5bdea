#!/bin/bash
# A write through O_DIRECT that fails takes nothing of what others have appended and synced, and a program that cuts its file right
# after such a failure has it cut.
. "$(dirname "$0")/../lib.sh"
up --stores 1 --mounts 2 --replicas 1
for f in longer same; do head -c 4096 /dev/zero > "$M1/$f"; done
"$DFS" sync "$M1"
cat > "$ROOT/write.py" <<'P'
import mmap, os, sys
name, at, cut, ready, go = sys.argv[1:]
fd = os.open(name, os.O_RDWR | os.O_DIRECT)
page = mmap.mmap(-1, 4096)
os.fstat(fd)
open(ready, 'w').close()
open(go).read()
try:
    os.pwrite(fd, page, int(at))
except OSError:
    if cut:
        os.ftruncate(fd, int(cut))
    sys.exit(0)
sys.exit('the write did not fail')
P
mkfifo "$ROOT/go1" "$ROOT/go2"
python3 "$ROOT/write.py" "$M1/longer" 8192 '' "$ROOT/ready1" "$ROOT/go1" & longer=$!
python3 "$ROOT/write.py" "$M1/same" 0 100 "$ROOT/ready2" "$ROOT/go2" & same=$!
until_true 10 test -e "$ROOT/ready1" -a -e "$ROOT/ready2" || fail "the writers have not begun"

say "both wait for the store when their mount is cut off"
dev kill store1
echo > "$ROOT/go1"
echo > "$ROOT/go2"
waits_for_store() { grep -q 'write of .*waits for chain' <<< "$("$DFS" why "$1" | paste -s)"; }
for pid in $longer $same; do until_true 20 waits_for_store "$pid" || fail "a write does not wait: $("$DFS" why "$pid")"; done
dev stop mount1
dev start store1
timeout 60 dd if=/dev/zero of="$M2/longer" bs=1M count=1 oflag=append conv=notrunc,fsync status=none || fail "the append failed"
timeout 60 dd if=/dev/zero of="$M2/same" bs=4k count=1 oflag=append conv=notrunc,fsync status=none || fail "the append failed"
dev cont mount1
wait $longer || fail "of the extending write"
wait $same || fail "of the one in place"
for m in "$M1" "$M2"; do
  [ "$(stat -c %s "$m/longer")" -eq $((4096 + (1 << 20))) ] || fail "what was appended and synced is gone: $(stat -c %s "$m/longer")"
  [ "$(stat -c %s "$m/same")" -eq 100 ] || fail "the program's truncation was not done: $(stat -c %s "$m/same")"
done
fsck_clean
