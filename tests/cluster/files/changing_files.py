#!/usr/bin/env python3
"""changing_files.py READING-MOUNT OTHER-MOUNT SECONDS [READS RACE...]: reads of a file that keeps changing return only what was written.

With READS, readers seldom pause, and each race goes on until that many reads have returned data.
"""
import ctypes
import errno
import itertools
import multiprocessing
import os
import random
import sys
import time

here, there, seconds = sys.argv[1] + '/changing', sys.argv[2] + '/changing', float(sys.argv[3])
reads_min = int(sys.argv[4]) if sys.argv[4:] else 0
context = multiprocessing.get_context('fork')
finished, failed = context.RawValue('q'), context.RawValue('b')
reads, changes = context.RawArray('q', 8), context.RawArray('q', 8)  # by process
libc, buffer = ctypes.CDLL(None, use_errno=True), ctypes.create_string_buffer(1 << 16)
interrupted = context.Value('q')


def rounds(pause_ms, pause_every=1):
    deadline = time.monotonic() + seconds
    for n in itertools.count(1):
        yield n
        if failed.value or (time.monotonic() > deadline and sum(reads) >= reads_min):
            return
        if n % pause_every == 0:
            time.sleep(random.uniform(0, pause_ms) / 1000)


def read_rounds():
    return rounds(0.5, 100 if reads_min else 1)


def change_rounds(pause_ms):
    for n in rounds(pause_ms):
        yield n
        changes[slot] += 1


def read(fd, offset=0):
    # os.pread would hide EINTR.
    while (count := libc.pread(fd, buffer, ctypes.c_size_t(len(buffer)), ctypes.c_int64(offset))) < 0:
        assert ctypes.get_errno() == errno.EINTR, os.strerror(ctypes.get_errno())
        with interrupted.get_lock():
            interrupted.value += 1
    data = buffer[:count]
    assert 0 not in data, f'{data.count(0)} zeros among {len(data)} bytes at {offset}'
    reads[slot] += bool(data)
    return data


def rewrite():
    for n in change_rounds(30 if reads_min else 10):
        with open(there, 'wb', buffering=0) as f:
            f.write(b'%015d\n' % n * random.randint(1, 800))
        finished.value = n


def read_by_name():
    for _ in rounds(0.5):
        with open(here, 'rb', buffering=0) as f:
            for _ in range(50 if reads_min else 1):
                oldest = finished.value
                assert all(int(line) >= oldest for line in set(read(f.fileno()).split())), f'older than version {oldest}'


def append(path, mode):
    with open(path, mode, buffering=0) as f:
        for n in change_rounds(50 if reads_min else 8):
            f.write(f'{os.getpid()} {n}'.encode().ljust(149) + b'\n')


def empty():
    for _ in change_rounds(40):
        os.truncate(there, 0)


def reread():
    fd = os.open(here, os.O_RDONLY)
    for _ in read_rounds():
        read(fd)


def follow():
    fd, seen = os.open(here, os.O_RDONLY), bytearray()
    for _ in read_rounds():
        again = seen[-1000:]
        data = read(fd, len(seen) - len(again))
        assert data.startswith(again), 'appended bytes have changed'
        seen += data[len(again):]
    with open(there, 'rb') as f:
        assert f.read().startswith(seen), 'a follower has read what the file does not hold'


def shrink_here():
    os.nice(10)
    fd = os.open(here, os.O_RDWR)
    for _ in change_rounds(10):
        os.pwrite(fd, b'x' * 60000, 0)
        os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
        os.ftruncate(fd, 4096)


def shrink_deleted():
    near, far = os.open(here, os.O_RDWR), os.open(there, os.O_RDWR)
    os.unlink(there)
    for n in change_rounds(0):
        os.pwrite(near, b'x' * 9000, 0)
        read(near)
        os.ftruncate(far, n % 9000)
        assert (os.lseek(near, 0, os.SEEK_END) if n % 2 else len(read(near))) == n % 9000, f'round {n}'


def run(job, *arguments):
    try:
        job(*arguments)
    except Exception:
        failed.value = True
        raise


RACES = {
    'rewritten': [(rewrite,)] + [(read_by_name,)] * 4,
    'rotated': [(append, here, 'ab'), (append, here, 'a+b'), (empty,), (reread,), (reread,)],
    'appended': [(append, path, mode) for path in (here, there) for mode in ('ab', 'a+b')] + [(follow,)] * 2,
    'truncated': [(shrink_here,)] + [(reread,)] * 3,
    'deleted': [(shrink_deleted,)],
}
for name in sys.argv[5:] or RACES:
    open(here, 'w').close()
    interrupted.value = 0
    reads[:] = changes[:] = [0] * len(reads)
    processes = [context.Process(target=run, args=job) for job in RACES[name]]
    for slot, process in enumerate(processes):
        process.start()
    for process in processes:
        process.join()
    assert not any(process.exitcode for process in processes), name
    print(f'{name}: {sum(reads)} reads, {sum(changes)} changes, {interrupted.value} EINTR', flush=True)
