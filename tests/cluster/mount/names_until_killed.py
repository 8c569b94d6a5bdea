"""Changes names in a mount until that is killed: the other mount must find a whole earlier state, none older than the last fsync.

names_until_killed.py MOUNT OTHER LOCAL SEED COMMAND...   LOCAL: an empty directory; COMMAND kills the mount
"""
import errno
import os
import random
import subprocess
import sys
import threading
import time

mount, other, local, seed = sys.argv[1], sys.argv[2], sys.argv[3], int(sys.argv[4])
choice = random.Random(seed)


def state(top):
    """Every path below it, with its mode and links."""
    found = set()
    for folder, folders, files in os.walk(top):
        for name in folders + files:
            path = os.path.join(folder, name)
            stat = os.lstat(path)
            found.add((os.path.relpath(path, top), stat.st_mode, stat.st_nlink))
    return found


def sync(path):
    fd = os.open(path, os.O_RDONLY)
    os.fsync(fd)
    os.close(fd)


def save(folder, path):
    # As editors do: who has saved a file so finds it.
    new = os.path.join(folder, 'new')
    fd = os.open(new, os.O_CREAT | os.O_WRONLY, 0o600)
    os.fsync(fd)
    os.close(fd)
    if new.startswith(local):
        states.append((time.monotonic(), state(local)))  # the mount may be killed before the next step
    os.rename(new, path)


def change():
    """One, to be done below any top directory."""
    folders = ['.'] + [path for path, mode, _ in state(local) if mode & 0o40000 and path.count('/') < 5]
    a, b = (os.path.join(choice.choice(folders), choice.choice('abcde')) for _ in range(2))
    mode = choice.choice([0o600, 0o640, 0o755])
    return choice.choices([
        ('mkdir', lambda top: os.mkdir(os.path.join(top, a))),
        ('create', lambda top: os.close(os.open(os.path.join(top, a), os.O_CREAT | os.O_EXCL))),
        ('rename', lambda top: os.rename(os.path.join(top, a), os.path.join(top, b))),
        ('link', lambda top: os.link(os.path.join(top, a), os.path.join(top, b))),
        ('unlink', lambda top: os.unlink(os.path.join(top, a))),
        ('rmdir', lambda top: os.rmdir(os.path.join(top, a))),
        ('chmod', lambda top: os.chmod(os.path.join(top, a), mode)),
        ('save', lambda top: save(os.path.join(top, os.path.dirname(a)), os.path.join(top, b))),
        ('fsync', lambda top: sync(os.path.join(top, a)))], [30, 30, 12, 4, 8, 8, 6, 5, 2])[0]


def outcome(work, top):
    try:
        work(top)
        return 0
    except OSError as error:
        return error.errno


killer = threading.Timer(choice.uniform(0.5, 2), subprocess.run, [sys.argv[5:]])
killer.start()
states, synced = [(time.monotonic(), state(local))], 0
while True:
    what, work = change()
    result = outcome(work, mount)
    if result in (errno.ENOTCONN, errno.ECONNABORTED, errno.EIO):
        break
    assert result == outcome(work, local), f'{what} differs from a local disk: {os.strerror(result)}'
    if result == 0:
        states.append((time.monotonic(), state(local)))
        synced = len(states) - 1 if what in ('fsync', 'save') else synced
killer.join()
killed = time.monotonic()
if outcome(work, local) == 0:  # the last one may have been done or not
    states.append((killed, state(local)))

left = state(other)
same = [i for i, (_, there) in enumerate(states) if there == left]
assert same, f'seed {seed}: what is left never was: {sorted(left ^ states[-1][1])[:9]}'
assert same[-1] >= synced, f'seed {seed}: changes before the last fsync are lost'
lost = states[same[-1] + 1:]
assert not lost or killed - lost[0][0] < 2, f'seed {seed}: {killed - lost[0][0]:.1f} s of work are lost'
print(f'seed {seed}: {len(states)} states, {len(lost)} lost with the mount', flush=True)
