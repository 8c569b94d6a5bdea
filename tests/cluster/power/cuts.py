"""Seeded power cuts under real file systems (docs/testing.md). Run it through cuts.sh.

Each cluster has its own seed, which chooses its shape, its file system and all about its cuts. Timing is real, so a seed repeats the
plan of a run, and not always its outcome.
"""
import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import json
import multiprocessing
import os
import random
import shutil
import subprocess
import sys
import time
from pathlib import Path

import writer
from machines import MKFS, PATIENCE_SECONDS, Cluster, Failure, bounded, retry, within
from model import DirectoryModel, calls_in, data_of
from shapes import SHAPES

FIRST_START_CUTS_MAX = 3


@contextlib.contextmanager
def opened(path):
    fd = os.open(path, os.O_RDONLY)
    try:
        yield fd
    finally:
        with contextlib.suppress(OSError):  # it may report a loss of unsynced writes
            os.close(fd)


def read_directory(path):
    found = {}
    for file in path.iterdir():
        try:
            with opened(file) as fd:
                found[file.name] = b''.join(iter(lambda: os.read(fd, 1 << 20), b''))
        except OSError as error:
            found[file.name] = error
    return found


def fsync(path):
    """Twice if need be: the first may report an earlier loss."""
    with opened(path) as fd:
        try:
            os.fsync(fd)
        except OSError:
            os.fsync(fd)


class Series:
    """The cuts of one cluster."""

    def __init__(self, cluster, shape, client):
        self.cluster, self.shape, self.client = cluster, shape, client
        self.synced = {}  # by directory and name, the contents before the writers start
        self.writers = []
        self.counts = collections.Counter()
        self.description, self.interrupted = '', set()  # of the current cut

    def prepare(self):
        self.shape.build()
        self.cut_first_start(random.Random(self.cluster.seed))
        self.shape.await_service()
        for directory, sizes in self.shape.directories().items():
            sizes = {**{f'file{i}': size for i, size in enumerate(sizes)}, **dict.fromkeys(writer.TARGETS, 1000)}
            self.synced[directory] = {name: data_of(f'{directory}/{name}', size) for name, size in sizes.items()}
        bounded('writing the first files', self.write_first_files)
        self.shape.prepare_files()

    def cut_first_start(self, chance):
        for _ in range(FIRST_START_CUTS_MAX):
            if not (machine := self.shape.await_first_start(chance)):
                return
            self.interrupted = set()
            self.await_requests(machine, chance.randint(1, self.shape.requests_max), 0.5)
            self.cut_power([machine], chance)
            self.counts.update(['cuts during a first start', *(f'during {name}' for name in self.interrupted)])
            machine.boot()
            machine.start()

    def write_first_files(self):
        for directory, files in self.synced.items():
            (self.cluster.mount.path / directory).mkdir()
            for name, contents in files.items():
                (self.cluster.mount.path / directory / name).write_bytes(contents)
        fsync(self.cluster.mount.path)

    def record_of(self, directory):
        return self.cluster.logs / f'{directory}.record'

    def start_writers(self, chance, phase):
        self.writers = []
        for directory, files in self.synced.items():
            names = sorted(set(files) - set(writer.TARGETS))
            sizes = {name: len(files[name]) for name in chance.sample(names, min(len(names), writer.FILES_PER_WRITER))}
            self.record_of(directory).write_text('')
            path = self.cluster.mount.path / directory
            self.writers.append(writer.Writer(path, sizes, chance.getrandbits(48), phase, self.record_of(directory)).process)
            self.writers[-1].start()

    def kill_writers(self):
        for process in self.writers:
            process.kill()

    def cut(self, seed):
        self.description, self.interrupted = 'not done', set()
        cluster, chance = self.cluster, random.Random(seed)
        client_dies = {'dies': True, 'survives': False}.get(self.client, chance.random() < 0.4)
        count = min(len(cluster.machines), chance.choice((1, 2, 3, 3)))
        victims = chance.sample(cluster.machines, count)
        for machine in cluster.machines:
            machine.drive.tell('flush-time', chance.choice((0, 0, 500, 3000)))
        phase = multiprocessing.RawValue('i', writer.WORK)
        self.start_writers(chance, phase)
        calls = chance.randint(20, 250)
        within(10, lambda: sum(self.record_of(directory).read_bytes().count(b'\n') for directory in self.synced) >= 2 * calls, 0.03)

        busy = self.shape.await_moment(random.Random(chance.random()))
        if busy and busy not in victims:
            victims[0] = busy
        if chance.random() < 0.5 and not busy:
            phase.value = writer.NO_SYNCS
            time.sleep(chance.choice((0.05, 0.3, 0.8)))
            for machine in victims:
                if chance.random() < 0.5:
                    self.await_requests(machine, chance.randint(1, 30), 0.2, write_back=True)
        else:
            self.await_requests(busy or victims[0], chance.randint(1, self.shape.requests_max), 0.5)
            phase.value = writer.NO_SYNCS
        for machine in victims:
            machine.drive.tell('cut', 0)
        self.interrupted |= self.shape.running_work()
        time.sleep(chance.choice((0, 0, 0.1)))  # what is acknowledged meanwhile is in no drive
        if client_dies:
            self.kill_writers()
        self.description = f'{"+".join(machine.name for machine in victims)}, the client {"dies" if client_dies else "survives"}'
        self.counts.update({'cuts': 1, 'client dies' if client_dies else 'client survives': 1,
                            'all machines' if count == len(cluster.machines) else 'some machines': 1})
        self.cut_power(victims, chance, client_dies)
        self.bring_back(victims, chance)

        if client_dies:
            cluster.boot_client()
        phase.value = writer.FINISH
        self.await_writers(client_dies)
        self.check(client_dies)

    @staticmethod
    def await_requests(machine, requests, seconds, write_back=False):
        """Its drive loses power after so many."""
        machine.drive.tell('cut', requests)
        if write_back:
            machine.drive.begin_write_back()
        within(seconds, lambda: not machine.drive.tell('status')['on'], 0.003)

    def cut_power(self, machines, chance, client=False):
        def inspect(machine):
            self.interrupted |= self.shape.interrupted_work(machine)
        self.counts['pages lost'] += self.cluster.cut_power(machines, chance.choice((0, 30, 70, 95)), client, inspect)

    def bring_back(self, victims, chance):
        for machine in chance.sample(victims, len(victims)):
            machine.boot()
            machine.start()
            if chance.random() < 0.2:
                self.await_requests(machine, chance.randint(1, 60), 1)
                self.cut_power([machine], chance)
                self.counts['further cuts during a start'] += 1
                machine.boot()
                machine.start()
            time.sleep(chance.choice((0, 0, 0.3, 2)))
        self.counts.update(f'during {name}' for name in self.interrupted)
        self.description += ''.join(f', during {name}' for name in sorted(self.interrupted))

    def await_writers(self, killed):
        def have_ended():
            self.cluster.require_running()
            return not any(process.is_alive() for process in self.writers)
        if not within(PATIENCE_SECONDS, have_ended, 0.05):
            raise Failure('a writer hangs')
        if not killed and any(process.exitcode for process in self.writers):
            raise Failure('a writer has crashed')

    def check(self, client_died):
        cluster = self.cluster
        if client_died:
            retry(cluster.mount.start)
        models = {directory: self.model_of(directory, client_died) for directory in self.synced}
        with cluster.without_caches() as fresh:
            found = self.judge(models, fresh)
            self.shape.check(fresh)
        if self.judge(models, cluster.mount.path) != found:
            raise Failure('the two mounts read different contents')
        self.synced = found
        bounded('syncing what was found', self.settle)
        self.shape.await_work()
        cluster.await_health()
        cluster.await_clean_fsck()

    def model_of(self, directory, client_died):
        model = DirectoryModel(self.synced[directory])
        for call, returned in calls_in(self.record_of(directory).read_text()):
            if not returned and not client_died:
                raise Failure(f'{directory}: {call} has failed, although the client has survived')
            model.follow(call, returned)
            self.counts['calls' if returned else 'calls that failed or did not return'] += 1
        if not client_died:
            model.sync_all()
        return model

    def judge(self, models, mount):
        found = bounded(f'reading {mount.name}', lambda: {directory: read_directory(mount / directory) for directory in models})
        objections = [f'{mount.name}/{name}/{text}' for name, model in models.items() for text in model.objections_to(found[name])]
        if objections:
            raise Failure('\n'.join(objections))
        return found

    def settle(self):
        """What was found must survive the next cut."""
        for directory, files in self.synced.items():
            path = self.cluster.mount.path / directory
            for name in [name for name in files if name.startswith('temporary')]:
                (path / name).unlink()
                del files[name]
            for name in files:
                fsync(path / name)
            fsync(path)
        fsync(self.cluster.mount.path)


def shape_of(options, seed):
    return options.shape or list(SHAPES)[seed % len(SHAPES)]


def run_cluster(options):
    """In namespaces of its own. Prints a line for each cut, and leaves its counts in the cluster's folder."""
    seed, shape = options.seed, shape_of(options, options.seed)
    name = f'seed {seed} ({shape}, {options.file_system})'
    with Cluster(options.root, options.file_system, seed) as cluster:
        series = Series(cluster, SHAPES[shape](cluster, random.Random(seed)), options.client)
        number = 0
        try:
            series.prepare()
            for number in range(1, options.cuts + 1):
                began = time.monotonic()
                series.cut(f'{seed}/{number}')
                print(f'{name}, cut {number}: {series.description}: ok after {time.monotonic() - began:.0f} s', flush=True)
            return 0
        except (Failure, OSError) as failure:
            replay = f'tests/cluster/power/cuts.sh --seed {seed} --cuts {number or 1} --per-cluster {number or 1} --shape {shape} ' \
                     f'--file-system {options.file_system} --client {options.client}'
            place = f'cut {number}: {series.description}' if number else 'before the first cut'
            print(f'{cluster.ends_of_logs()}FAILED: {name}, {place}:\n{failure}\nto replay it: {replay}', flush=True)
            return 1
        finally:
            series.kill_writers()
            counts = {**series.counts, shape: series.counts['cuts'], options.file_system: series.counts['cuts']}
            (options.root / 'counts.json').write_text(json.dumps(counts))


def usable_file_systems():
    usable = []
    for name, mkfs in MKFS.items():
        subprocess.run(f'modprobe -q {name}', shell=True, capture_output=True)
        if shutil.which(mkfs.split()[0]) and name in Path('/proc/filesystems').read_text().split():
            usable.append(name)
        else:
            print(f'SKIPPED: {name}, which this machine cannot create or mount')
    return usable


def plan(options):
    """Yields the seed of each cluster and its number of cuts."""
    left = options.cuts
    for seed in itertools.count(options.seed):
        cuts = min(left, options.per_cluster, SHAPES[shape_of(options, seed)].cuts_max or left)
        if cuts <= 0:
            return
        left -= cuts
        yield seed, cuts


def run_all(options):
    file_systems = [options.file_system] if options.file_system else usable_file_systems()
    if not file_systems:
        return 77

    def run_one(seed, cuts):
        root = options.root / f'seed{seed}'
        code = subprocess.run(
            ['unshare', '--mount', '--net', sys.executable, '-B', __file__, root, '--inside', '--seed', str(seed), '--cuts', str(cuts),
             '--shape', shape_of(options, seed), '--file-system', file_systems[seed % len(file_systems)], '--client', options.client],
            stdin=subprocess.DEVNULL).returncode
        if code != 0 and (keep := os.environ.get('DFS_KEEP_LOGS')):
            shutil.copytree(root / 'log', Path(keep) / f'power-seed{seed}', dirs_exist_ok=True)
        counts = root / 'counts.json'
        return seed, code, json.loads(counts.read_text()) if counts.exists() else {}

    print(f'{options.cuts} cuts from seed {options.seed} on', flush=True)
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        results = list(pool.map(lambda cluster: run_one(*cluster), plan(options)))
    totals = sum((collections.Counter(counts) for _, _, counts in results), collections.Counter())
    failed = [seed for seed, code, _ in results if code != 0]
    print(', '.join(f'{name}: {count}' for name, count in sorted(totals.items())))
    print(f'{totals["cuts"]} cuts in {len(results)} clusters; ' + (f'FAILED: seeds {failed}' if failed else 'all passed'))
    return 1 if failed else 0


def positive(text):
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def main():
    parser = argparse.ArgumentParser(prog='cuts.sh', description=__doc__)
    parser.add_argument('root', type=Path, help=argparse.SUPPRESS)
    parser.add_argument('--inside', action='store_true', help=argparse.SUPPRESS)
    parser.add_argument('--seed', type=int, default=os.environ.get('DFS_SEED', random.randrange(10**6)),
                        help='of the first cluster; the others count up ($DFS_SEED, or any)')
    parser.add_argument('--cuts', type=positive, default=os.environ.get('DFS_CUTS', 28), help='in all ($DFS_CUTS, or 28)')
    parser.add_argument('--per-cluster', type=positive, default=8, help='the most cuts of one cluster (8)')
    parser.add_argument('--jobs', type=positive, default=3, help='clusters at a time (3)')
    parser.add_argument('--shape', choices=SHAPES, help='by default, each in turn')
    parser.add_argument('--file-system', choices=MKFS, help='by default, each in turn')
    parser.add_argument('--client', choices=('dies', 'survives', 'either'), default='either')
    options = parser.parse_args()
    return run_cluster(options) if options.inside else run_all(options)


if __name__ == '__main__':
    sys.exit(main())
