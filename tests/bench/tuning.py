#!/usr/bin/env python3
"""tuning.py [BUILD [WORD...]]: measures each setting against the default, and prints the table of docs/tuning.md.

The default is a secure group of three name servers, three stores and two replicas. It takes turns with each setting, each time on a new
mount, for as many rounds as fit into BUDGET seconds (170) for the whole table, but at least one. A figure is the median of the rounds'
ratios. WORDs choose the rows whose setting or workload contains one of them. SCALE (1) multiplies the sizes of the data.
Needs root, fio, and a machine on which nothing else runs.
"""
import contextlib
import dataclasses
import itertools
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

BUILD = os.path.abspath(sys.argv[1] if len(sys.argv) > 1 else f'{os.path.dirname(__file__)}/../../build/release')
DFS = f'{BUILD}/tools/dfs'
SCALE = float(os.environ.get('SCALE', 1))
ROUNDS_MAX = 5
SECONDS = 0.5  # of a workload that repeats one step
REPAIR_PERIOD_SECONDS = 4  # in which a store gives background work its share
LARGE_MIB = max(16, int(256 * SCALE))
PAGE = b'x' * 4096


@dataclasses.dataclass
class Setting:
    """How a cluster and its mount differ from the default."""
    name: str = 'default'
    option: str = 'rw'
    shape: tuple[int, int] = (3, 2)  # name servers, replicas
    environment: dict[str, str] = dataclasses.field(default_factory=dict)  # of the daemons

    def needs_cluster(self) -> bool:
        return (self.shape, self.environment) != (Setting().shape, {})


def run(*command: str, env: dict[str, str] | None = None) -> bytes:
    return subprocess.check_output(command, env={**os.environ, **(env or {})})


@contextlib.contextmanager
def cluster(setting: Setting) -> Iterator[str]:
    """Yields its directory."""
    with tempfile.TemporaryDirectory(prefix='dfs-bench.', dir='/var/tmp') as root:
        try:
            run(DFS, 'dev', 'up', '--root', root, '--closed', '--stores', '3', '--mounts', '0', '--nameservers', str(setting.shape[0]),
                '--replicas', str(setting.shape[1]), env=setting.environment)
            os.mkdir(f'{root}/mount')
            yield root
        finally:
            run(DFS, 'dev', 'down', '--root', root)


@contextlib.contextmanager
def mounted(root: str, option: str = 'rw') -> Iterator[str]:
    with open(f'{root}/cluster.json') as file:
        servers = ','.join(server['address'] for server in json.load(file)['nameservers'])
    run(f'{BUILD}/fuse-client/dfs-mount', f'{root}/mount', '--config', '/dev/null', '--nameserver', servers, '-o', option,
        '--log-file', f'{root}/log/mount.log', env={'DFS_KEYS': f'{root}/keys'})
    try:
        yield f'{root}/mount'
    finally:
        run(DFS, 'umount', f'{root}/mount')


def rate(mount: str, step: Callable[[int], object]) -> float:
    """Steps per second, including the time until their changes are durable."""
    count, began = 0, time.monotonic()
    while time.monotonic() - began < SECONDS:
        step(count)
        count += 1
    run(DFS, 'sync', mount)
    return count / (time.monotonic() - began)


def fio(path: str, *options: str, seconds: float = SECONDS) -> float:
    """Bytes per second."""
    job = json.loads(run('fio', '--name=x', f'--filename={path}', f'--size={LARGE_MIB}M', f'--runtime={int(seconds * 1000)}ms', '--thread',
                         '--fallocate=none', '--randrepeat=0', '--group_reporting', '--output-format=json', *options))['jobs'][0]
    return float(job['read']['bw_bytes'] + job['write']['bw_bytes'])


def put(path: str, data: bytes = PAGE) -> None:
    with open(path, 'wb', buffering=0) as file:
        file.write(data)


def get(path: str) -> None:
    with open(path, 'rb', buffering=0) as file:
        file.read()
        os.fstat(file.fileno())


def large_file(path: str) -> None:
    run('dd', 'if=/dev/zero', f'of={path}', 'bs=1M', f'count={LARGE_MIB}', 'status=none')


def small_files(path: str) -> None:
    os.mkdir(path)
    for i in range(100):
        put(f'{path}/{i}')


def large_tree(path: str) -> None:
    for directory in range(int(300 * SCALE)):
        os.makedirs(f'{path}/{directory}')
        for i in range(100):
            os.mknod(f'{path}/{directory}/{i}')


def create_small(path: str) -> float:
    top = tempfile.mkdtemp(dir=path)
    return rate(path, lambda i: put(f'{top}/{i}'))


def reread_small(path: str) -> float:
    for i in range(100):
        get(f'{path}/{i}')
    return rate(path, lambda i: get(f'{path}/{i % 100}'))


def read_due(path: str) -> float:
    for i in range(100):
        os.utime(f'{path}/{i}', (0, 1))
    run(DFS, 'sync', path)
    began = time.monotonic()
    for i in range(100):
        get(f'{path}/{i}')
    return 100 / (time.monotonic() - began)


def walk_again(path: str) -> float:
    run('du', '-s', path)
    began = time.monotonic()
    run('du', '-s', path)
    return 1 / (time.monotonic() - began)


def stream_write(path: str) -> float:
    with tempfile.NamedTemporaryFile(dir=path) as file:
        return fio(file.name, '--rw=write', '--bs=1M', '--end_fsync=1')


def stream_read(path: str) -> float:
    return fio(path, '--rw=read', '--bs=1M')


def reread_large(path: str) -> float:
    fio(path, '--rw=read', '--bs=1M', '--size=16M')
    return fio(path, '--rw=read', '--bs=1M', '--size=16M', '--invalidate=0', '--time_based')


def random_read(path: str) -> float:
    return fio(path, '--rw=randread', '--bs=4k', '--direct=1')


def threads_overwrite(path: str) -> float:
    return fio(path, '--rw=randwrite', '--bs=4k', '--direct=1', '--numjobs=16', '--time_based')


def synced_append(path: str) -> float:
    with tempfile.NamedTemporaryFile(dir=path) as file:
        return fio(file.name, '--rw=write', '--bs=4k', '--fsync=1')


def read_beside_scrub(path: str) -> float:
    # The loop keeps a scrub going, however soon one finishes.
    script = 'trap "exit 0" TERM; while "$0" scrub start --root "$1" > /dev/null; do sleep 0.2; done; exit 1'
    with subprocess.Popen(['bash', '-c', script, DFS, os.path.dirname(os.path.dirname(path))]) as scrubs:
        try:
            speed = fio(path, '--rw=randread', '--bs=4k', '--direct=1', '--time_based', seconds=REPAIR_PERIOD_SECONDS)
        finally:
            scrubs.terminate()
    if scrubs.returncode != 0:
        sys.exit('cannot start a scrub')
    return speed


@dataclasses.dataclass
class Workload:
    name: str
    measure: Callable[[str], float]  # the speed, given the path of the data
    make_data: Callable[[str], None] = os.mkdir  # once for each cluster
    shares: int = 1  # of the time


def option(word: str) -> Setting:
    return Setting(f'`-o {word}`', word)


CREATE = Workload('creating files of 4 KiB', create_small)
WRITE = Workload('writing a large file', stream_write)
READ = Workload('reading a large file', stream_read, large_file)
APPEND = Workload('4 KiB appends with `fsync`', synced_append)
ROWS = [
    (option('noatime'), [Workload('first read of small files in a day', read_due, small_files)]),
    (option('strictatime'), [Workload('reading cached small files', reread_small, small_files)]),
    (option('mem=16M'), [Workload('a second `du` of 30,000 files', walk_again, large_tree, shares=2), WRITE]),
    (option('dirsync'), [CREATE]),
    (option('sync'), [CREATE]),
    (option('direct_io'), [Workload('reading a file again', reread_large, large_file)]),
    (option('parallel_direct_writes'), [Workload('16 threads overwrite one file with `O_DIRECT`', threads_overwrite, large_file)]),
    (Setting('1 replica', shape=(3, 1)), [WRITE]),
    (Setting('3 replicas', shape=(3, 3)), [WRITE]),
    (Setting('1 name server', shape=(1, 2)), [APPEND]),
    (Setting('--no-local-socket', environment={'DFS_NO_LOCAL_SOCKET': 'true'}), [READ, Workload('random reads', random_read, large_file)]),
    (Setting('`--repair-share 100`', environment={'DFS_REPAIR_SHARE': '100'}),
     [Workload('random reads during a scrub', read_beside_scrub, large_file, shares=4)]),
]


def speed_ratio(setting: Setting, workload: Workload, default_root: str, root: str, deadline: float) -> str:
    def speed(directory: str, mount_option: str) -> float:
        with mounted(directory, mount_option) as mount:
            return workload.measure(f'{mount}/{data}')

    data = workload.make_data.__name__
    for directory in {default_root, root}:
        with mounted(directory) as mount:
            if not os.path.exists(f'{mount}/{data}'):
                workload.make_data(f'{mount}/{data}')
    ratios, began = [], time.monotonic()
    for number in range(ROUNDS_MAX):
        if number and time.monotonic() + (time.monotonic() - began) / number > deadline:
            break
        order = -1 if number % 2 else 1
        default, changed = [speed(*side) for side in [(default_root, 'rw'), (root, setting.option)][::order]][::order]
        ratios.append(changed / default)
    return f'{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f}; {len(ratios)})'


def main() -> None:
    os.environ.pop('DFS_KEYS', None)  # each cluster keeps its own
    end = time.monotonic() + float(os.environ.get('BUDGET', 170))
    rows = [(setting, workload) for setting, workloads in ROWS for workload in workloads
            if any(word in f'{setting.name} {workload.name}' for word in sys.argv[2:] or [''])]
    shares_left = sum(workload.shares for _, workload in rows)
    print('| setting | workload | speed, relative to the default (range; rounds) |\n|---|---|---|')
    with cluster(Setting()) as default_root:
        for setting, its_rows in itertools.groupby(rows, key=lambda row: row[0]):
            with cluster(setting) if setting.needs_cluster() else contextlib.nullcontext(default_root) as root:
                for _, workload in its_rows:
                    deadline = time.monotonic() + (end - time.monotonic()) * workload.shares / shares_left
                    shares_left -= workload.shares
                    figure = speed_ratio(setting, workload, default_root, root, deadline)
                    print(f'| {setting.name} | {workload.name} | {figure} |', flush=True)


if __name__ == '__main__':
    main()
