#!/bin/bash
# Appends that the kernel cuts into equal pieces stay whole, although their writer never pauses, another mount appends too, and the
# writer's mount is replaced.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
up --stores 1 --mounts 2 --replicas 1
python3 - "$DFS" "$M1" "$M2" <<'PYTHON'
import mmap, os, subprocess, sys, threading, time
dfs, first, second = sys.argv[1:]
record = mmap.mmap(-1, 4 << 20)  # page-aligned
large, small = (open(f'{mount}/log', 'ab', 0) for mount in (first, second))

def disturb():
    for _ in range(4):
        time.sleep(0.05)
        small.write(b'x')
        with subprocess.Popen([dfs, 'remount', first]):
            time.sleep(0.05)
            small.write(b'x')

other = threading.Thread(target=disturb)
other.start()
while other.is_alive():
    large.write(record)
found = 0
with open(f'{second}/log', 'rb') as log:
    while byte := log.read(1):
        found += byte == b'x'
        log.seek(0 if byte == b'x' else len(record) - 1, os.SEEK_CUR)
assert found == 8, f'{8 - found} of 8 bytes are inside records'
PYTHON
