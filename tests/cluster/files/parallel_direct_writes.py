"""parallel_direct_writes.py MOUNT OTHER: see parallel-direct-writes.sh."""
import fcntl
import json
import mmap
import os
import re
import sys
from concurrent.futures import ThreadPoolExecutor

PAGE, THREADS, ROUNDS = 4096, 32, 10
mount, other = sys.argv[1:]


def store_calls():
    return json.loads(os.getxattr(mount, 'user.dfs.stats'))['client']['stores']['calls']


def overwrite(fd, letter):
    """Returns the number of writes per call to a store."""
    before = store_calls()
    with ThreadPoolExecutor(THREADS) as pool:
        list(pool.map(lambda i: [os.pwrite(fd, letter * PAGE, i * PAGE) for _ in range(ROUNDS)], range(THREADS)))
    return THREADS * ROUNDS / (store_calls() - before)


created = os.open(f'{mount}/f', os.O_RDWR | os.O_DIRECT | os.O_CREAT)
direct = os.open(f'{mount}/f', os.O_RDWR | os.O_DIRECT)
os.ftruncate(direct, THREADS * PAGE)
together = overwrite(created, b'a'), overwrite(direct, b'b')
print('writes per call:', together)
if [int(n) for n in re.findall(r'\d+', os.uname().release)[:2]] >= [6, 9]:
    assert min(together) > 1.5, together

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
