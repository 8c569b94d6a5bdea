#!/usr/bin/env python3
# What storage classes gain and cost: a hybrid cluster against SSDs alone and hard disks alone.
"""classes.py [BUILD]

Three clusters of three hosts with two replicas take turns, for ROUNDS (3) rounds; the medians are printed. Each host has an SSD, a hard
disk, or both. An SSD is a loop device of 4 GiB on this machine's disk, a hard disk one of 64 GiB on a disk model. Files are written
through one mount and read, in random order, through another, after the stores' page caches were dropped. SCALE (1) multiplies the amounts.

DISK_MODEL names the model, which is not part of DFS: a program that is run as `DISK_MODEL IMAGE FILE` and, until SIGTERM, presents IMAGE
at FILE with the delays of a hard disk. Needs root, 8 GB in TMPDIR and an idle machine.
"""
import collections
import contextlib
import json
import os
import pathlib
import random
import statistics
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
BUILD = pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else HERE / '../../build/release').resolve()
ROUNDS = int(os.environ.get('ROUNDS', 3))
SCALE = float(os.environ.get('SCALE', 1))
DISK_MODEL = os.environ.get('DISK_MODEL')
KIB, MIB = 1 << 10, 1 << 20
HOSTS = 'abc'
CLUSTERS = {'ssd': ['ssd'], 'hdd': ['hdd'], 'hybrid': ['ssd', 'hdd']}  # the disks of each host

Workload = collections.namedtuple('Workload', 'title files size syncs_each against')
WORKLOADS = [
    Workload('12 KiB, fsync each', 150, 12 * KIB, True, 'ssd'),
    Workload('12 KiB, one sync', 800, 12 * KIB, False, 'ssd'),
    Workload('1 MiB, fsync each', 40, MIB, True, 'hdd'),
    Workload('1 MiB, one sync', 100, MIB, False, 'hdd'),
    Workload('64 MiB, fsync each', 2, 64 * MIB, True, 'hdd'),
]


def run(*words):
    return subprocess.run([str(word) for word in words], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def wait_until(condition, what):
    end = time.monotonic() + 60
    while not condition():
        if time.monotonic() > end:
            sys.exit(f'classes.py: {what} after a minute')
        time.sleep(0.1)


def mount_disk(stack, kind, point):
    image = point.with_suffix('.image')
    point.mkdir(parents=True)
    run('truncate', '-s', '4G' if kind == 'ssd' else '64G', image)
    run('mkfs.ext4', '-q', '-m', '0', '-E', 'lazy_journal_init=1', image)
    if kind == 'hdd':
        model = point.with_suffix('.model')
        model.touch()
        process = subprocess.Popen([DISK_MODEL, image, model], start_new_session=True)
        stack.callback(process.wait)
        stack.callback(process.terminate)
        wait_until(lambda: model.stat().st_size, 'the disk model has not started')
        image = model
    device = run('losetup', '--direct-io=on', '--find', '--show', image)
    stack.callback(run, 'losetup', '--detach', device)
    run('mount', '-o', 'noinit_itable', device, point)
    stack.callback(run, 'umount', point)


class Cluster:
    def __init__(self, stack, root, kinds):
        self.root, self.kinds = root, kinds
        self.disks = [root / f'store{n + 1}' for n in range(len(HOSTS) * len(kinds))]
        for disk, kind in zip(self.disks, kinds * len(HOSTS)):
            mount_disk(stack, kind, disk)
        stack.callback(self.dfs, 'dev', 'down')
        self.dfs('dev', 'up', '--closed', '--mounts', 2, '--replicas', 2, '--stores', len(self.disks), '--classes', ','.join(kinds),
                 '--hosts', ','.join(host for host in HOSTS for _ in kinds))
        if len(kinds) > 1:
            wait_until(lambda: json.loads(self.dfs('classes', '--json'))['inEffect'], 'classes are not in effect')

    def dfs(self, *words):
        return run(BUILD / 'tools/dfs', *words, '--root', self.root)

    def write(self, names, data, syncs_each):
        for name in names:
            with open(self.root / 'mount1' / name, 'wb') as file:
                for at in range(0, len(data), MIB):
                    file.write(data[at:at + MIB])
                file.flush()
                if syncs_each:
                    os.fsync(file.fileno())
        if not syncs_each:
            run(BUILD / 'tools/dfs', 'sync', self.root / 'mount1')

    def read(self, names, size):
        buffer = bytearray(MIB)
        for name in names:
            with open(self.root / 'mount2' / name, 'rb', buffering=0) as file:
                if sum(iter(lambda: file.readinto(buffer), 0)) != size:
                    sys.exit(f'classes.py: {name} has the wrong size')

    def drop_caches(self):
        run('sync', '--file-system', *self.disks)
        for path in (path for disk in self.disks for path in disk.rglob('*') if path.is_file()):
            with contextlib.suppress(FileNotFoundError), open(path, 'rb') as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def held(self):
        held = collections.Counter()
        for store in json.loads(self.dfs('node', 'ls', '--json'))['stores']:
            held[store['class']] += store['heldBytes']
        return ', '.join(f'{size / MIB:.0f} MiB on {kind}' for kind, size in held.items())


def seconds(function, *arguments):
    began = time.monotonic()
    function(*arguments)
    return time.monotonic() - began


def measure(cluster, workload, directory):
    """Files per second, or MiB for large ones."""
    more = 5 if workload.against == 'ssd' and 'ssd' in cluster.kinds else 1  # or SSDs would finish too soon to be timed
    names = [f'{directory}/{n}' for n in range(max(1, round(workload.files * more * SCALE)))]
    data = memoryview(os.urandom(workload.size))
    (cluster.root / 'mount1' / directory).mkdir()
    written = seconds(cluster.write, names, data, workload.syncs_each)
    cluster.drop_caches()
    random.Random(1).shuffle(names)
    read = seconds(cluster.read, names, workload.size)
    amount = len(names) * max(1, workload.size // MIB)
    return {'write': amount / written, 'read': amount / read}


def report(rates):
    print('| files | step | unit | SSDs | hard disks | hybrid | hybrid against |\n|---|---|---|--:|--:|--:|--:|')
    for workload in WORKLOADS:
        for step in 'write', 'read':
            rate = {name: statistics.median(one[step] for one in rates[workload, name]) for name in CLUSTERS}
            ratio = rate['hybrid'] / rate[workload.against]
            cells = [workload.title, step, 'files/s' if workload.size < MIB else 'MiB/s', *(f'{one:.0f}' for one in rate.values()),
                     f'{workload.against}: {ratio:.0%}']
            print('|', ' | '.join(cells), '|')


def main():
    if not DISK_MODEL:
        sys.exit(__doc__)
    with contextlib.ExitStack() as stack:
        top = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix='dfs-classes.')))
        os.environ['DFS_STATE_DIR'] = str(top / 'state')
        clusters = {name: Cluster(stack, top / name, kinds) for name, kinds in CLUSTERS.items()}
        rates = collections.defaultdict(list)
        order = list(clusters)
        for turn in range(ROUNDS):
            for number, workload in enumerate(WORKLOADS):
                for name in order:
                    rates[workload, name].append(measure(clusters[name], workload, f'{turn}-{number}'))
            order.append(order.pop(0))
        report(rates)
        print(f'\nThe hybrid cluster holds {clusters["hybrid"].held()}.')


if __name__ == '__main__':
    main()
