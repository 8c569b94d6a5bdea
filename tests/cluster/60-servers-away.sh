#!/bin/bash
# While servers are away calls wait: a signal that does not kill never makes one fail, a killed process ends at once, and when the
# servers are back everything goes on. Who waits for a file holds up nobody else in its directory.
. "$(dirname "$0")/lib.sh"
up --stores 3 --mounts 2 --replicas 2
echo before > "$M1/f"
each_name_server stop
say "stopped the name server"
python3 - "$M1" <<'P' & patient=$!
import os, signal, sys, time
signal.signal(signal.SIGALRM, lambda *a: None)
signal.setitimer(signal.ITIMER_REAL, 0.05, 0.05)
os.mkdir(sys.argv[1] + '/made-while-away')
signal.setitimer(signal.ITIMER_REAL, 0)
assert os.path.isdir(sys.argv[1] + '/made-while-away')
P
cat "$M2/f" > "$ROOT/out" & reader=$! # which does not know it
sleep 3
kill -0 $patient || fail "mkdir did not wait"
kill -9 $reader
start=$(date +%s%N)
wait $reader 2> /dev/null || true
[ $(( ($(date +%s%N) - start) / 1000000 )) -le 1500 ] || fail "a killed process did not end"
each_name_server cont
wait $patient || fail "a signal made mkdir fail"
[ "$(cat "$M1/f")" = before ]

say "a file that another mount cannot save"
mkdir "$M2/d"
echo x > "$M2/d/held"
"$DFS" sync "$M2" # or a recall may be waiting for this write, and be answered before the next
for s in store1 store2 store3; do dev stop $s; done
(echo more >> "$M2/d/held") & writer=$!
sleep 1
stat "$M1/d/held" > "$ROOT/out" & reader=$!
sleep 1
timeout -s KILL 10 mkdir "$M1/d/new" || fail "nothing can be made beside it"
timeout -s KILL 10 stat "$M1/d/new" > /dev/null || fail "nothing can be looked at beside it"
size=7
if ! kill -0 $reader 2> /dev/null; then
  # Under -o sync the write has not returned yet, so the old size is still the right one.
  [ "$PROFILE" = sync ] && kill -0 $writer || fail "stat did not wait"
  size=2
fi
for s in store1 store2 store3; do dev cont $s; done
wait $writer $reader || fail "a call failed"
grep -q "Size: $size " "$ROOT/out" || fail "stat says: $(cat "$ROOT/out")"
[ "$(stat -c %s "$M1/d/held")" = 7 ] || fail "the write does not show"

say "programs end although what they wrote is still on its way"
python3 - "$M1" "$ROOT" > "$ROOT/children" <<'P' & writers=$!
import os, sys, time
files = [os.open(f'{sys.argv[1]}/late{i}', os.O_RDWR | os.O_CREAT) for i in range(8)]
for f in files:
    os.write(f, bytes(100000))
for i, f in enumerate(files):
    if (child := os.fork()) == 0:
        while not os.path.exists(sys.argv[2] + '/stopped'):
            time.sleep(0.02)
        os.write(f, bytes(100000))
        while i % 2:
            time.sleep(1)
        os._exit(0)
    print(child, flush=True)
    os.close(f)
P
wait $writers
for s in store1 store2 store3; do dev stop $s; done
touch "$ROOT/stopped"
sleep 1
xargs kill -TERM < "$ROOT/children" 2> /dev/null || true # half of them end by themselves
until_true 5 eval '! pgrep -f -- "$M1 $ROOT" > /dev/null' || fail "they go on: $(ps -eo pid,stat,wchan,args | grep -- "$M1 $ROOT")"
for s in store1 store2 store3; do dev cont $s; done
"$DFS" sync "$M1"
until_true 20 healthy || fail "not healthy"

say "2000 writers wait for all servers, and all go on"
mkdir "$M1/many"
for s in $(name_servers) store1 store2 store3; do dev stop $s; done
python3 - "$M1/many" <<'P' & writers=$!
import os, sys, threading


def write(number):
    with open(f'{sys.argv[1]}/{number}', 'w') as f:
        f.write('text')
        f.flush()
        os.fsync(f.fileno())


threading.stack_size(128 << 10)
for writer in [threading.Thread(target=write, args=(number,)) for number in range(2000)]:
    writer.start()
P
sleep 3
for s in $(name_servers) store1 store2 store3; do dev cont $s; done
until_true 60 eval '! kill -0 $writers 2> /dev/null' || fail "they still wait"
[ "$(cat "$M2"/many/* | wc -c)" = 8000 ] || fail "something is missing"
until_true 20 healthy || fail "not healthy"

say "all stores away: the writer waits, nothing is invented"
for s in store1 store2 store3; do dev kill $s; done
echo 3 > /proc/sys/vm/drop_caches
timeout -s KILL 4 cat "$M1/f" > "$ROOT/out" && fail "read a file without stores"
[ ! -s "$ROOT/out" ] || fail "something was read without stores"
dd if="$M1/f" iflag=direct of=/dev/null 2> /dev/null & reader=$!
sleep 1
kill -9 $reader
until_true 5 eval "! kill -0 $reader 2> /dev/null" || fail "a direct read outlives kill -9"
for s in store1 store2 store3; do dev start $s; done
[ "$(timeout 60 cat "$M1/f")" = before ] || fail "the file is not back"
until_true 60 healthy || fail "not healthy"
fsck_clean
