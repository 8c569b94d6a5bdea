"""random_io.py SEED STOP MODEL DIRECTORY...: does the same to the files in MODEL and in any DIRECTORY, until the file STOP exists.

The directories are one, on several mounts. It pauses between its steps, so that files turn cold.
"""
import mmap
import os
import random
import subprocess
import sys
import time

SIZE_MAX = 10 << 20
CHANGES = ['write', 'write', 'append', 'truncate', 'punch', 'map', 'clone', 'rewrite']


def change(kind, path, other, offset, data):
    with open(path, 'r+b', buffering=0) as file:
        fd, size = file.fileno(), os.path.getsize(path)
        if kind in ('write', 'append'):
            assert os.pwrite(fd, data, offset if kind == 'write' else size) == len(data)
        elif kind == 'truncate':
            file.truncate(offset)
        elif kind == 'punch':
            subprocess.run(['fallocate', '-p', '-o', str(offset), '-l', str(len(data)), path], check=True)
        elif kind == 'map' and offset + len(data) <= size:
            with mmap.mmap(fd, size) as mapped:
                mapped[offset:offset + len(data)] = data
                mapped.flush()
        elif kind == 'clone':
            subprocess.run(['cp', other, path], check=True)
        elif kind == 'rewrite':  # without holes, so that it is worth encoding again
            file.write(random.Random(offset).randbytes(offset))


def read(path, offset, length):
    with open(path, 'rb', buffering=0) as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        return os.path.getsize(path), os.pread(file.fileno(), length, offset)


def main(seed, stop, model, *directories):
    rng = random.Random(seed)
    names = sorted(os.listdir(model))
    journal = []
    while not os.path.exists(stop):
        name, other = rng.sample(names, 2)
        offset = rng.randrange(SIZE_MAX) & -rng.choice([1, 1, 4096, 1 << 20])
        length = rng.randint(1, rng.choice([100, 70_000, 2 << 20]))
        if rng.random() < 0.2:
            kind, data = rng.choice(CHANGES), rng.randbytes(length)
            journal.append((name, kind, other, offset, length))
            for directory in model, rng.choice(directories):
                change(kind, f'{directory}/{name}', f'{directory}/{other}', offset, data)
            offset, length = 0, 2 * SIZE_MAX
        path = f'{rng.choice(directories)}/{name}'
        if read(path, offset, length) != read(f'{model}/{name}', offset, length):
            sys.exit(f'{path} differs in {length} bytes from {offset}, after {[step for step in journal if step[0] == name]}')
        time.sleep(0.1)
    print(len(journal), 'changes')


if __name__ == '__main__':
    main(*sys.argv[1:])
