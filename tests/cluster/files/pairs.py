"""Two calls that change names, at the same instant on two mounts, must end as one of their two serial orders does on a local disk.

    pairs.py LOCAL MOUNT1 MOUNT2 [--seed N] [--pairs N] [--both-rename NAME]

Each round starts from a small tree, which either mount may have built and cached. Half of the rounds run the same call on both.
"""
import argparse
import ctypes
import errno
import multiprocessing
import os
import random
import shutil
import stat
import sys
import time

NOREPLACE, EXCHANGE, AT_FDCWD = 1, 2, -100
FILES, LINKS, SYMLINKS, DIRECTORIES, ABSENT = ['a', 'b', 'p/c'], {'p/h': 'b'}, ['s'], ['d', 'p/e'], ['x', 'p/y']
NAMES = [*FILES, *LINKS, *SYMLINKS, *DIRECTORIES, *ABSENT]
libc = ctypes.CDLL(None, use_errno=True)


def rename(source, target, flags):
    if libc.renameat2(AT_FDCWD, os.fsencode(source), AT_FDCWD, os.fsencode(target), flags) != 0:
        raise OSError(ctypes.get_errno(), 'renameat2')


CALLS = {
    'rename': lambda source, target: rename(source, target, 0),
    'noreplace': lambda source, target: rename(source, target, NOREPLACE),
    'exchange': lambda source, target: rename(source, target, EXCHANGE),
    'link': lambda source, target: os.link(source, target, follow_symlinks=False),
    'unlink': os.unlink,
    'rmdir': os.rmdir,
    'mkdir': lambda path: os.mkdir(path, 0o700),
    'create': lambda path: os.close(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)),
}


def perform(top, call):
    try:
        CALLS[call[0]](*(f'{top}/{name}' for name in call[1:]))
        return 'ok'
    except OSError as error:
        return errno.errorcode[error.errno]


def draw(rng, near=()):
    def name():
        return rng.choice(near if near and rng.random() < 0.7 else NAMES)
    kind = rng.choice(['rename'] * 3 + list(CALLS))
    if kind in ('rename', 'noreplace', 'exchange', 'link'):
        source = name()
        return kind, source, next(other for other in [name(), *rng.sample(NAMES, 2)] if other != source)
    inside = [f'{rng.choice(DIRECTORIES)}/new'] if kind in ('mkdir', 'create') else []
    return kind, rng.choice([name(), name(), *inside])


def build(top):
    os.makedirs(f'{top}/p')
    for number, name in enumerate(FILES + DIRECTORIES):  # the mode tells them apart
        mode = 0o710 + number
        os.mknod(f'{top}/{name}', mode) if name in FILES else os.mkdir(f'{top}/{name}', mode)
    for name, target in LINKS.items():
        os.link(f'{top}/{target}', f'{top}/{name}')
    for name in SYMLINKS:
        os.symlink('nowhere', f'{top}/{name}')


def describe(top):
    paths = [os.path.join(directory, name) for directory, *names in os.walk(top) for name in sum(names, [])]
    return sorted((os.path.relpath(path, top), stat.filemode(os.lstat(path).st_mode), os.lstat(path).st_nlink) for path in paths)


def serial_outcomes(local, calls):
    outcomes = []
    for order in (0, 1), (1, 0):
        build(local)
        results = {side: perform(local, calls[side]) for side in order}
        outcomes.append(([results[0], results[1]], describe(local)))
        shutil.rmtree(local)
    return outcomes


def is_as_on_ext4(calls, results):
    """Linux looks up the source of a link before it locks anything, so on ext4 too it can find that file at its target, or replaced."""
    for (link, other), outcome in (calls, results), (calls[::-1], results[::-1]):
        if link[0] == 'link' and outcome == ['EEXIST', 'ok'] and other[0] in ('rename', 'noreplace') and other[1:] == link[1:]:
            return True
        if link[0] == 'link' and outcome == ['ENOENT', 'ok'] and other[0] == 'rename' and other[2] == link[1] and link[1] in FILES:
            return True
    return False


def serve(pipe):
    while job := pipe.recv():
        top, call, cached, at = job
        for name in cached:
            os.path.lexists(f'{top}/{name}')
        pipe.send('ready')
        at += pipe.recv()
        time.sleep(max(0.0, at - time.monotonic()))
        pipe.send(perform(top, call))


def race(rng, pipes, tops, calls):
    build(rng.choice(tops))
    for pipe, top, call in zip(pipes, tops, calls):
        pipe.send((top, call, rng.choice([[], call[1:2], NAMES]), rng.random() * rng.choice([0.0003, 0.004])))
    for pipe in pipes:
        pipe.recv()
    start = time.monotonic() + 0.001
    for pipe in pipes:
        pipe.send(start)
    return [pipe.recv() for pipe in pipes]


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument('local')
    parser.add_argument('mounts', nargs=2)
    parser.add_argument('--seed', type=int, default=1)
    parser.add_argument('--pairs', type=int, default=500)
    parser.add_argument('--both-rename', choices=NAMES)
    options = parser.parse_args()
    os.umask(0)
    pipes = []
    for _ in options.mounts:
        ours, theirs = multiprocessing.Pipe()
        multiprocessing.get_context('fork').Process(target=serve, args=(theirs,), daemon=True).start()
        pipes.append(ours)
    wrong, contested = 0, 0
    seed = options.seed
    while contested < options.pairs:
        rng = random.Random(seed := seed + 1)
        first = draw(rng)
        calls = [first, first if rng.random() < 0.5 else draw(rng, first[1:])]
        if options.both_rename:
            calls = [('rename', options.both_rename, rng.choice(FILES + ABSENT))] * 2
        allowed = serial_outcomes(f'{options.local}/tree', calls)
        if allowed[0] == allowed[1] and (allowed[0][0] != ['ok', 'ok'] or rng.random() < 0.5):
            continue
        contested += 1
        tops = [f'{mount}/{seed}' for mount in options.mounts]
        results = race(rng, pipes, tops, calls)
        trees = [describe(top) for top in tops]
        if all((results, tree) in allowed for tree in trees) or is_as_on_ext4(calls, results):
            continue
        wrong += 1
        print(f'round {seed}: {calls} gave {results}; serially {[one[0] for one in allowed]}')
        if results in [one[0] for one in allowed]:
            print(f'  and left {trees}')
    print(f'{wrong} of {contested} pairs have no serial order')
    return bool(wrong)


sys.exit(main())
