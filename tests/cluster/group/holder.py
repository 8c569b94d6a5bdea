"""holder.py DIR FLAG: holds locks, unsynced bytes and a removed file in DIR, from making FLAG.holds until FLAG.go exists.
holder.py is-locked FILE: succeeds if somebody else holds its first bytes."""
import fcntl
import os
import sys
import time


def hold(directory, flag):
    os.mkdir(directory)
    names = ('flocked', 'ranged', 'unsynced', 'removed')
    flocked, ranged, unsynced, removed = files = [os.open(f'{directory}/{name}', os.O_RDWR | os.O_CREAT) for name in names]
    fcntl.flock(flocked, fcntl.LOCK_EX)
    fcntl.lockf(ranged, fcntl.LOCK_EX, 10)
    os.write(removed, b'kept')
    os.fsync(removed)
    os.unlink(f'{directory}/removed')
    os.write(unsynced, b'before')
    open(flag + '.holds', 'w').close()
    while not os.path.exists(flag + '.go'):
        time.sleep(0.02)
    assert os.pread(removed, 10, 0) == b'kept'
    for file in files:  # fails if the file's lock was lost
        os.write(file, b' after')
        os.fsync(file)
        os.close(file)


def is_locked(path):
    try:
        fcntl.lockf(os.open(path, os.O_RDWR), fcntl.LOCK_EX | fcntl.LOCK_NB, 10)
    except BlockingIOError:
        return True
    return False


if sys.argv[1] == 'is-locked':
    sys.exit(0 if is_locked(sys.argv[2]) else 1)
hold(sys.argv[1], sys.argv[2])
