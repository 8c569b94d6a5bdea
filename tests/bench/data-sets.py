#!/usr/bin/env python3
"""data-sets.py link|cpu [ROUNDS [SYSTEM...]]: reading data sets, on the clusters of peers.sh. Needs root; prints medians of ROUNDS (3).

link  over a link with a round trip of 2 ms and 1 Gbit/s: shuffled epochs of 8 workers, and a model. SYSTEM: dfs, cached, moosefs.
cpu   on loopback with TLS: CPU time of the mount's event loop, and of its whole process. SYSTEM: dfstcp, cached.

`cached` is DFS with -o cache=DIR. Each read is on a new mount, after the kernel's caches were dropped.
BENCH_N (8000) is the number of files of 110 kB, and BENCH_MB (2048) the size of the model.
"""
import collections
import glob
import multiprocessing
import os
import random
import shutil
import statistics
import subprocess
import sys
import time
from typing import Callable

PEERS = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'peers.sh')
ROOT = os.environ.get('PEERS_ROOT', '/var/tmp/dfs-peers')
CACHE = f'{ROOT}-cache'
FILES, FILE_BYTES, DIRECTORIES = int(os.environ.get('BENCH_N', 8000)), 110_000, 20
MODEL_MIB = int(os.environ.get('BENCH_MB', 2048))


def read_file(path: str) -> None:
    with open(path, 'rb', buffering=0) as file:
        assert len(file.read()) == FILE_BYTES


class System:
    def __init__(self, label: str, is_linked: bool) -> None:
        self.name = label if label != 'cached' else 'dfs' if is_linked else 'dfstcp'
        self.environment = dict(os.environ, **({'DFS_CACHE': CACHE} if label == 'cached' else {}))
        self.home = f'{ROOT}/{self.name}'
        self.top = f'{self.home}/cluster/mount1' if self.name.startswith('dfs') else f'{self.home}/mount'
        self.paths = [f'{self.top}/{i % DIRECTORIES}/{i}' for i in range(FILES)]

    def peers(self, verb: str, *words: str) -> None:
        subprocess.run([PEERS, verb, self.name, *words], check=True, stdout=subprocess.DEVNULL, env=self.environment)

    def fill(self) -> None:
        for number in range(DIRECTORIES):
            os.mkdir(f'{self.top}/{number}')
        for path in self.paths:
            with open(path, 'wb') as file:
                file.write(random.randbytes(FILE_BYTES))
        with open(f'{self.top}/model', 'wb') as file:
            for _ in range(MODEL_MIB):
                file.write(random.randbytes(1 << 20))
            os.fsync(file.fileno())

    def cpu_seconds(self) -> tuple[float, float]:
        with open(f'{self.home}/pids/client') as file:
            pid = file.read().split()[0]
        seconds = {}
        for path in glob.glob(f'/proc/{pid}/task/*/schedstat'):
            with open(path) as file:
                seconds[path.split('/')[4]] = int(file.read().split()[0]) / 1e9
        return seconds[pid], sum(seconds.values())

    def measure(self, work: Callable[[], object]) -> tuple[float, float, float]:
        """Seconds: elapsed, of the client's main thread, and of its process."""
        self.peers('remount')
        os.sync()
        with open('/proc/sys/vm/drop_caches', 'w') as file:
            file.write('3')
        before, began = self.cpu_seconds(), time.monotonic()
        work()
        took, after = time.monotonic() - began, self.cpu_seconds()
        return took, after[0] - before[0], after[1] - before[1]

    def epoch(self, workers: int) -> None:
        with multiprocessing.get_context('fork').Pool(workers) as pool:
            pool.map(read_file, random.sample(self.paths, FILES), chunksize=32)

    def load_model(self) -> None:
        subprocess.run(['dd', f'if={self.top}/model', 'of=/dev/null', 'bs=1M', 'status=none'], check=True)


def one_round(system: System, is_linked: bool, reads: list[str]) -> dict[str, float]:
    figures = {}
    shutil.rmtree(CACHE, ignore_errors=True)
    for read in reads:
        took, loop, whole = (seconds / FILES for seconds in system.measure(lambda: system.epoch(8)))
        figures[f'{read} epoch, files/s'] = 1 / took
        if not is_linked:
            figures[f'{read} epoch, us of the loop per file'] = loop * 1e6
            figures[f'{read} epoch, us of the mount per file'] = whole * 1e6
        took, loop, whole = (seconds / MODEL_MIB for seconds in system.measure(system.load_model))
        figures[f'{read} model, MiB/s'] = 1 / took
        if not is_linked:
            figures[f'{read} model, ms of the loop per GiB'] = loop * 1024e3
            figures[f'{read} model, ms of the mount per GiB'] = whole * 1024e3
    return figures


def report(label: str, is_linked: bool, rounds: int) -> None:
    system = System(label, is_linked)
    samples = collections.defaultdict(list)
    try:
        system.peers('up')
        system.fill()
        if is_linked:
            system.peers('delay', '2', '1000')
        for _ in range(rounds):
            for row, value in one_round(system, is_linked, ['first', 'later'] if label == 'cached' else ['first']).items():
                samples[row].append(value)
    finally:
        system.peers('down')
        shutil.rmtree(CACHE, ignore_errors=True)
    for row, values in samples.items():
        print(f'{label:8} {row:42} {statistics.median(values):7.0f}   {min(values):.0f} to {max(values):.0f}', flush=True)


def main() -> None:
    if sys.argv[1:2] not in (['link'], ['cpu']):
        sys.exit(__doc__)
    is_linked = sys.argv[1] == 'link'
    for label in sys.argv[3:] or (['dfs', 'cached', 'moosefs'] if is_linked else ['dfstcp', 'cached']):
        report(label, is_linked, int(sys.argv[2]) if sys.argv[2:] else 3)


main()
