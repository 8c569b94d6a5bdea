"""parallel_direct_writes.py MOUNT OTHER STORE-PID: see parallel-direct-writes.sh."""
import fcntl
import json
import mmap
import os
import re
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor

PAGE, THREADS, ROUNDS = 4096, 32, 10
mount, other, store = sys.argv[1], sys.argv[2], int(sys.argv[3])


def pending_writes():
    return sum(one['request'] == 'write' for one in json.loads(os.getxattr(mount, 'system.dfs.stats'))['waiting'])


def overwrite(fd, letter):
    with ThreadPoolExecutor(THREADS) as pool:
        list(pool.map(lambda i: [os.pwrite(fd, letter * PAGE, i * PAGE) for _ in range(ROUNDS)], range(THREADS)))


def expect_parallel_writes(fd):
    """While the store is stopped no write completes, so all threads reach the mount unless the kernel serializes them."""
    with ThreadPoolExecutor(THREADS) as pool:
        os.kill(store, signal.SIGSTOP)
        try:
            writes = [pool.submit(os.pwrite, fd, b'p' * PAGE, i * PAGE) for i in range(THREADS)]
            deadline = time.monotonic() + 30
            while (pending := pending_writes()) < THREADS:
                assert time.monotonic() < deadline, f'only {pending} writes at once'
                time.sleep(0.01)
        finally:
            os.kill(store, signal.SIGCONT)
    assert [write.result() for write in writes] == [PAGE] * THREADS


created = os.open(f'{mount}/f', os.O_RDWR | os.O_DIRECT | os.O_CREAT)
direct = os.open(f'{mount}/f', os.O_RDWR | os.O_DIRECT)
os.ftruncate(direct, THREADS * PAGE)
for fd, letter in (created, b'a'), (direct, b'b'):
    overwrite(fd, letter)
    if [int(n) for n in re.findall(r'\d+', os.uname().release)[:2]] >= [6, 9]:
        expect_parallel_writes(fd)

buffered, remote = os.open(f'{mount}/f', os.O_RDWR), os.open(f'{other}/f', os.O_RDWR)
for letter in b'c', b'd':
    overwrite(direct, letter)
    for fd in buffered, direct, remote:
        assert os.pread(fd, 1 << 20, 0) == letter * THREADS * PAGE

with mmap.mmap(direct, PAGE) as mapped:
    mapped[:2] = b'mm'
    assert os.pread(direct, 3, 0) == b'mmd'
    mapped[2:3] = b'n'
    os.pwrite(direct, b'e', 0)
    assert mapped[:4] == b'emnd'
assert os.pread(remote, 4, 0) == b'emnd'

for flags in 0, os.O_APPEND, os.O_DIRECT | os.O_APPEND, os.O_DIRECT:
    fcntl.fcntl(direct, fcntl.F_SETFL, flags)
    end = os.fstat(buffered).st_size
    os.pwrite(remote, b'far', end)
    os.pwrite(direct, b'near', 0 if flags & os.O_APPEND else end + 3)
    for fd in direct, buffered, remote:
        assert os.pread(fd, 100, end) == b'farnear', flags
