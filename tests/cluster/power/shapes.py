"""The clusters of the seeded power-cut test: how each is built, and what is under way in it when the power fails."""
import json
import os
import re
import shutil
import sys
import urllib.request
from pathlib import Path

from machines import Failure, retry, run, wait_until, within

COMPAT = Path(__file__).resolve().parents[2] / 'compat'
BLOCK_BYTES = 4 << 20


class OneMachine:
    cuts_max = None  # for one cluster
    requests_max = 30  # that a drive serves between the chosen moment and the cut

    def __init__(self, cluster, random):
        self.cluster, self.random = cluster, random

    def build(self):
        machines = [self.cluster.add_machine()]
        self.cluster.add_name_servers(machines)
        self.cluster.add_stores(machines)
        self.cluster.create(replicas=1, secure=self.random.random() < 0.5)

    def directories(self):
        """Each gets a writer. By name, the first sizes of their files."""
        return {'a': [100, 3000, 50_000], 'b': [0, 20_000, 400_000], 'c': [5000, BLOCK_BYTES - 30_000]}

    def await_moment(self, random):
        """Starts the shape's background work, and returns the machine that is to lose power amid it, if any."""
        return None

    def interrupted_work(self, machine):
        """What was under way when that machine lost power."""
        return set()

    def check(self, mount):
        pass


class ThreeMachines(OneMachine):
    def build(self):
        machines = [self.cluster.add_machine() for _ in range(3)]
        self.cluster.add_name_servers(machines)
        self.cluster.add_stores(machines)
        self.cluster.create(replicas=self.random.choice((2, 2, 3)))


class ColdData(ThreeMachines):
    """Before each cut, one directory begins to be encoded and the other to be restored."""
    FILES = 10

    def build(self):
        super().build()
        self.order = ['cold1', 'cold2']
        self.under_way = set()

    def directories(self):
        return {'a': [3000, 50_000], **{name: [self.random.randint(300_000, 700_000) for _ in range(self.FILES)] for name in self.order}}

    def counters(self):
        tokens = [path.read_text().strip() for path in Path(os.environ['DFS_KEYS']).glob('*/status-token')]
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        counts = {'encoded': 0, 'restored': 0}
        for page in self.cluster.store_pages:
            request = urllib.request.Request(f'http://{page}/metrics', headers={'Authorization': f'Bearer {tokens[0]}'})
            with opener.open(request, timeout=60) as reply:
                for kind, count in re.findall(r'^dfs_store_(encoded|restored)_blocks_total\S* (\d+)', reply.read().decode(), re.M):
                    counts[kind] += int(count)
        return counts

    def await_moment(self, random):
        before, wanted = self.counters(), random.choice(('encoded', 'restored'))
        if self.order[0] == 'cold1' and not any(before.values()):
            wanted = 'encoded'  # perhaps nothing is cold yet
        self.order.reverse()
        for name, code in sorted(zip(self.order, ('2+1', 'off')), key=lambda policy: (policy[1] == 'off') == (wanted == 'restored')):
            self.cluster.dfs('policy', 'set', f'/{name}', '--cold', code, *['--after', 0] * (code != 'off'), '--yes')
        before = self.counters()
        began = within(12, lambda: self.counters()[wanted] > before[wanted], 0.03)
        self.under_way = {{'encoded': 'encoding', 'restored': 'restoring'}[wanted]} if began else set()
        return random.choice(self.cluster.machines)

    def interrupted_work(self, machine):
        return self.under_way


class Conversion(OneMachine):
    """A cluster of an older release is upgraded, and its stores convert their index."""
    cuts_max = 2
    requests_max = 80
    archives = ('3d8cc01-killed', '30f7c33-clean', '05f85fe-killed', 'f44967d-clean')  # store formats 3 and 4
    machine_count = 1

    def build(self):
        cluster, archive = self.cluster, self.random.choice(self.archives)
        old = cluster.root / 'machines/old'
        old.mkdir()
        run('tar', '--zstd', '-xf', COMPAT / f'{archive}.tar.zst', '-C', old)
        machines = [cluster.add_machine() for _ in range(self.machine_count)]
        if (old / 'cluster.json').exists():
            members = json.loads((old / 'cluster.json').read_text())['nameservers']
            cluster.add_name_servers(machines, [member['address'] for member in members])
            shutil.copytree(old / 'keys', os.environ['DFS_KEYS'])
            self.manifest = (old / 'manifest').read_text()
        else:
            cluster.add_name_servers(machines[:1])
            self.manifest = (COMPAT / f'{archive}.manifest').read_text()
        cluster.add_stores([machines[i % len(machines)] for i in range(len(list(old.glob('store*'))))])
        for daemon in cluster.daemons():
            run('cp', '-a', '--sparse=always', old / daemon.name, daemon.data)
        shutil.rmtree(old)
        for machine in machines:
            run('sync', '--file-system', machine.drive.path)
            machine.start()
        retry(cluster.mount.start)
        if archive.endswith('-killed'):
            self.check(cluster.mount.path)  # ends the session of its killed mount, which health warns of
        cluster.await_health()

    @staticmethod
    def is_converting(store):
        return (store.data / 'index/data.mdb').exists() and (store.data / 'index/tree-a').exists()

    def await_moment(self, random):
        waiting = [store for store in self.cluster.stores if (store.data / 'index/data.mdb').exists()]
        if not waiting:
            return None
        store = random.choice(waiting)
        store.machine.drive.tell('flush-time', 10_000)
        self.cluster.dfs('upgrade', 'finalize', '--yes')
        wait_until(f'{store.name} converts', (store.data / 'index/tree-a').exists, 0.002)
        return store.machine

    def interrupted_work(self, machine):
        return {'conversion' for store in self.cluster.stores if store.machine is machine and self.is_converting(store)}

    def check(self, mount):
        found = run(sys.executable, COMPAT / 'tree.py', 'manifest', mount / 't')
        if found != self.manifest:
            raise Failure(f'the old files have changed: {sorted(set(found.splitlines()) ^ set(self.manifest.splitlines()))[:6]}')

        def require_converted():
            if any(map(self.is_converting, self.cluster.stores)):
                raise Failure('a conversion does not end')
        retry(require_converted, 0.1)


class ConversionOnThree(Conversion):
    archives = ('groups/format-7', 'groups/format-7', '30f7c33-clean', '05f85fe-killed')
    machine_count = 3


SHAPES = {'one': OneMachine, 'three': ThreeMachines, 'cold': ColdData, 'convert-one': Conversion, 'convert-three': ConversionOnThree}
