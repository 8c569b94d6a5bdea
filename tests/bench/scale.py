#!/usr/bin/env python3
# What a mount costs in CPU time, and how it copes with many files and many other mounts.
"""scale.py [BUILD [STEP...]]

Each step has a fresh cluster: one name server, two stores, two replicas, default settings. Needs root and an idle machine.
  cpu      CPU time of the mount's event loop for streaming and for creating small files; medians of three
  mounts   small files written per second by 4 and by 32 mounts together; medians of three
  cache    two shuffled passes over FILES (500000) small files, one over 5000 of them in between, then the CPU time of the idle mount
"""
import contextlib
import json
import multiprocessing
import os
import random
import resource
import statistics
import subprocess
import sys
import tempfile
import time

PAGE = b'x' * 4096


def dfs(*arguments):
    return subprocess.run([f'{BUILD}/tools/dfs', *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout


@contextlib.contextmanager
def cluster(count):
    """Yields the mounts, and the pid of each."""
    with tempfile.TemporaryDirectory(prefix='dfs-bench.') as root:
        dfs('dev', 'up', '--root', root, '--stores', '2', '--replicas', '2', '--mounts', str(count))
        try:
            lines = [line.split() for line in dfs('dev', 'status', '--root', root).splitlines() if line.startswith('mount')]
            yield [f'{root}/{line[0]}' for line in lines], [line[-1] for line in lines]
        finally:
            dfs('dev', 'down', '--root', root)


def loop_seconds(pid):
    with open(f'/proc/{pid}/schedstat') as file:
        return int(file.read().split()[0]) / 1e9


def put(path):
    file = os.open(path, os.O_WRONLY | os.O_CREAT)
    os.write(file, PAGE)
    os.close(file)


def fill(directory, count):
    os.mkdir(directory)
    for i in range(count):
        put(f'{directory}/{i}')


def cpu():
    def dd(*arguments):
        subprocess.run(['dd', 'bs=1M', 'status=none', *arguments], check=True)

    def report(name, scale, work):
        spent = []
        for i in range(3):
            before = loop_seconds(pid)
            work(i)
            spent.append(loop_seconds(pid) - before)
        print(f'{name:44} {statistics.median(spent) * scale:8.2f}', flush=True)

    with cluster(1) as ([mount], [pid]):
        report('write, s per GiB', 1, lambda i: dd('if=/dev/zero', f'of={mount}/{i}', 'count=1024', 'conv=fsync'))
        for i in range(3):
            dd(f'if={mount}/{i}', 'iflag=nocache', 'count=0')
        report('read, s per GiB', 1, lambda i: dd(f'if={mount}/{i}', 'of=/dev/null'))
        report('create, write 4 KiB and close, us', 1e6 / 5000, lambda i: (fill(f'{mount}/d{i}', 5000), dfs('sync', mount)))


def fill_and_sync(mount, name, count):
    fill(f'{mount}/{name}', count)
    dfs('sync', mount)


def mounts():
    with cluster(32) as (places, _), multiprocessing.Pool(32) as pool:
        rates = {4: [], 32: []}
        for number in range(3):
            for count, measured in rates.items():
                began = time.monotonic()
                pool.starmap(fill_and_sync, [(place, f'{number}-{count}-{i}', 32000 // count) for i, place in enumerate(places[:count])], 1)
                measured.append(32000 / (time.monotonic() - began))
    for count, measured in rates.items():
        print(f'{f"{count} mounts, files/s":44} {statistics.median(measured):8.0f}', flush=True)


def hold_page(file, pipes):
    """References the file's cached page from a pipe, and its inode from a descriptor that the mount does not see. Some machines evict
    both when idle although memory is free. They leave these alone, while an invalidation by the mount still removes the page."""
    os.open(file.name, os.O_PATH)
    pipes.append(os.pipe()[1] if len(pipes) % 16 == 0 else pipes[-1])
    os.splice(file.fileno(), pipes[-1], len(PAGE), offset_src=0)


def cache():
    def fetched():
        return json.loads(dfs('stats', reader, '--json', '--count', '1'))['client']['stores']['bytesRead']

    resource.setrlimit(resource.RLIMIT_NOFILE, (8192, 8192))
    directories = int(os.environ.get('FILES', 500_000)) // 1000
    with cluster(2) as ([writer, reader], [_, pid]):
        for i in range(directories):
            fill(f'{writer}/{i}', 1000)
        dfs('umount', writer)
        everything = [f'{reader}/{i}/{k}' for i in range(directories) for k in range(1000)]
        sample, pipes = set(random.sample(everything, min(len(everything), 5000))), []
        for name, paths in ('first', everything), ('held sample', list(sample)), ('second', everything):
            random.shuffle(paths)
            before, began = fetched(), time.monotonic()
            for path in paths:
                with open(path, 'rb', buffering=0) as file:
                    assert file.read() == PAGE
                    if name == 'first' and path in sample:
                        hold_page(file, pipes)
            print(f'{f"{name} pass, files/s":44} {len(paths) / (time.monotonic() - began):8.0f}')
            print(f'{f"{name} pass, fetched, % of the data":44} {(fetched() - before) * 100 / len(paths) / len(PAGE):8.1f}', flush=True)
        time.sleep(10)
        before = loop_seconds(pid)
        time.sleep(20)
        print(f'{"idle afterwards, % of a core":44} {(loop_seconds(pid) - before) * 100 / 20:8.2f}', flush=True)


STEPS = {step.__name__: step for step in (cpu, mounts, cache)}
BUILD = os.path.abspath(sys.argv[1] if len(sys.argv) > 1 else f'{os.path.dirname(__file__)}/../../build/release')
if not set(sys.argv[2:]) <= set(STEPS):
    sys.exit(__doc__)
for step in sys.argv[2:] or STEPS:
    STEPS[step]()
