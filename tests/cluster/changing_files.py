#!/usr/bin/env python3
"""changing_files.py READING-MOUNT OTHER-MOUNT SECONDS: reads of a file that keeps changing return only what was written."""
import itertools
import multiprocessing
import os
import random
import sys
import time

here, there, seconds = sys.argv[1] + '/changing', sys.argv[2] + '/changing', float(sys.argv[3])
context = multiprocessing.get_context('fork')
finished, reads = context.RawValue('q'), context.Value('q')


def rounds(pause_ms):
    deadline = time.monotonic() + seconds
    for n in itertools.count(1):
        yield n
        if time.monotonic() > deadline:
            return
        time.sleep(random.uniform(0, pause_ms) / 1000)


def read(fd, offset=0):
    data = os.pread(fd, 1 << 16, offset)
    assert 0 not in data, f'{data.count(0)} zeros among {len(data)} bytes at {offset}'
    with reads.get_lock():
        reads.value += 1
    return data


def rewrite():
    for n in rounds(10):
        with open(there, 'wb', buffering=0) as f:
            f.write(b'%015d\n' % n * random.randint(1, 800))
        finished.value = n


def read_by_name():
    for _ in rounds(0.5):
        oldest = finished.value
        with open(here, 'rb', buffering=0) as f:
            assert all(int(line) >= oldest for line in set(read(f.fileno()).split())), f'older than version {oldest}'


def append(path, mode):
    with open(path, mode, buffering=0) as f:
        for n in rounds(8):
            f.write(f'{os.getpid()} {n}'.encode().ljust(149) + b'\n')


def empty():
    for _ in rounds(40):
        os.truncate(there, 0)


def reread():
    fd = os.open(here, os.O_RDONLY)
    for _ in rounds(0.5):
        read(fd)


def follow():
    fd, seen = os.open(here, os.O_RDONLY), bytearray()
    for _ in rounds(0.5):
        seen += read(fd, len(seen))
    with open(there, 'rb') as f:
        assert f.read().startswith(seen), 'a follower has read what the file does not hold'


def shrink_deleted():
    near, far = os.open(here, os.O_RDWR), os.open(there, os.O_RDWR)
    os.unlink(there)
    for n in rounds(0):
        os.pwrite(near, b'x' * 9000, 0)
        read(near)
        os.ftruncate(far, n % 9000)
        assert (os.lseek(near, 0, os.SEEK_END) if n % 2 else len(read(near))) == n % 9000, f'round {n}'


RACES = {
    'rewritten': [(rewrite,)] + [(read_by_name,)] * 4,
    'rotated': [(append, here, 'ab'), (append, here, 'a+b'), (empty,), (reread,), (reread,)],
    'appended': [(append, path, mode) for path in (here, there) for mode in ('ab', 'a+b')] + [(follow,)] * 2,
    'deleted': [(shrink_deleted,)],
}
for name, jobs in RACES.items():
    open(here, 'w').close()
    reads.value = 0
    processes = [context.Process(target=job[0], args=job[1:]) for job in jobs]
    for process in processes:
        process.start()
    for process in processes:
        process.join()
    assert not any(process.exitcode for process in processes), name
    print(f'{name}: {reads.value} reads', flush=True)
