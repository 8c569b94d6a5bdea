#!/usr/bin/env python3
# What the name server's background work costs: the block scan, a metadata backup, and deleting blocks.
"""upkeep.py [BUILD]

A fresh cluster of one name server and three stores, with two replicas, gets FILES (100000) files of 100 bytes. CPU times are of all threads
of a process, less what it uses while idle. Needs root and an idle machine.
"""
import concurrent.futures
import contextlib
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request

QUIET_SEC = 22  # for everything that a start or a backup sets off


class Cluster:
    def __init__(self, root):
        self.root = root
        self.idle = (0.0, 0.0)  # CPU seconds per second

    def dfs(self, *arguments):
        subprocess.run([f'{BUILD}/tools/dfs', *arguments, '--root', self.root], check=True, stdout=subprocess.DEVNULL)

    def processes(self, kind):
        with open(f'{self.root}/cluster.json') as file:
            return json.load(file)[kind]

    def metric(self, name):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f'http://{self.processes("nameservers")[0]["http"]}/metrics') as page:
            lines = [line.split() for line in page.read().decode().splitlines()]
        return next((float(line[1]) for line in lines if line[0] == f'dfs_nameserver_{name}'), float('nan'))

    def cpu(self):
        """Of the name server, and of all stores."""
        def seconds(pid):
            total = 0
            for thread in os.listdir(f'/proc/{pid}/task'):
                with contextlib.suppress(FileNotFoundError), open(f'/proc/{pid}/task/{thread}/schedstat') as file:
                    total += int(file.read().split()[0])
            return total / 1e9
        return [sum(seconds(one['pid']) for one in self.processes(kind) if one['pid']) for kind in ('nameservers', 'stores')]

    def measure(self, work):
        before, began = self.cpu(), time.monotonic()
        work()
        took = time.monotonic() - began
        return [took] + [after - first - idle * took for after, first, idle in zip(self.cpu(), before, self.idle)]


def report(name, figures):
    print(f'{name:40}' + ''.join(f'{figure:14.2f}' for figure in figures), flush=True)


def fill(directory):
    os.mkdir(directory)
    for i in range(1000):
        with open(f'{directory}/file-{i}', 'wb', buffering=0) as file:
            file.write(b'x' * 100)


def run(cluster, directories):
    def restart():
        cluster.dfs('dev', 'start', 'name1')
        time.sleep(QUIET_SEC)

    def await_deletion():
        while cluster.metric('reclaim_blocks') > 0:
            time.sleep(0.2)

    with concurrent.futures.ProcessPoolExecutor(2) as pool:
        list(pool.map(fill, directories))
    subprocess.run([f'{BUILD}/tools/dfs', 'sync', f'{cluster.root}/mount1'], check=True)
    time.sleep(10)
    took, *spent = cluster.measure(lambda: time.sleep(5))
    cluster.idle = tuple(one / took for one in spent)

    print(f'{"":40}{"s":>14}{"name CPU s":>14}{"stores CPU s":>14}')
    cluster.dfs('dev', 'kill', 'name1')
    report('a start and its scans', cluster.measure(restart))
    report('  charged to the scan', [cluster.metric('scan_milliseconds_total') / 1000])
    backups = [cluster.measure(lambda: cluster.dfs('dump', '--to-stores')) for _ in range(3)]
    report('a backup, median of three', [statistics.median(column) for column in zip(*backups)])
    report('  MB', [cluster.metric('backup_bytes') / 1e6])
    report('  what follows it', cluster.measure(lambda: time.sleep(QUIET_SEC)))
    for directory in directories:
        shutil.rmtree(directory)
    report('deleting the blocks after rm -r', cluster.measure(await_deletion))


if __name__ == '__main__':
    if len(sys.argv) > 2 or sys.argv[1:] in (['-h'], ['--help']):
        sys.exit(__doc__)
    BUILD = os.path.abspath(sys.argv[1] if len(sys.argv) > 1 else f'{os.path.dirname(__file__)}/../../build/release')
    os.environ.update(DFS_BACKUP_EVERY='0', DFS_KEEP_DAYS='0')
    with tempfile.TemporaryDirectory(prefix='dfs-bench.') as top:
        bench = Cluster(top)
        bench.dfs('dev', 'up', '--stores', '3', '--replicas', '2')
        try:
            run(bench, [f'{top}/mount1/{i}' for i in range(int(os.environ.get('FILES', 100_000)) // 1000)])
        finally:
            bench.dfs('dev', 'down')
