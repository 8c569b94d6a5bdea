"""The clusters of the seeded power-cut test: how each is built, and what is under way in it when the power fails."""
import json
import os
import re
import shutil
import sys
import urllib.request
from pathlib import Path

from machines import PATIENCE_SECONDS, Failure, retry, run, wait_until
from writer import FILES_PER_WRITER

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

    def await_first_start(self, random):
        """Returns a machine that is to lose power while it opens old data, if any."""
        return None

    def await_service(self):
        """Follows those cuts."""

    def directories(self):
        """Each gets a writer. By name, the first sizes of their files."""
        return {'a': [100, 3000, 50_000], 'b': [0, 20_000, 400_000], 'c': [5000, BLOCK_BYTES - 30_000]}

    def prepare_files(self):
        """Once they are written."""

    def await_moment(self, random):
        """Starts the shape's background work, and returns the machine that is to lose power amid it, if any."""
        return None

    def running_work(self):
        """What the daemons report to be under way, while the drives that have lost power hang."""
        return set()

    def interrupted_work(self, machine):
        """What the files of a machine that has lost power show to have been under way."""
        return set()

    def check(self, mount):
        """Its own files."""

    def await_work(self):
        """It must come to its end after the cut."""


class ThreeMachines(OneMachine):
    def build(self):
        machines = [self.cluster.add_machine() for _ in range(3)]
        self.cluster.add_name_servers(machines)
        self.cluster.add_stores(machines)
        self.cluster.create(replicas=self.random.choice((2, 2, 3)))


class ColdData(ThreeMachines):
    """Before each cut, one directory begins to be encoded and the other to be restored."""
    FILES = 10

    def __init__(self, cluster, random):
        super().__init__(cluster, random)
        self.order = ['cold1', 'cold2']  # the first one is cold
        self.before = {}

    def prepare_files(self):
        self.set_policy(self.order[0], '--cold', '2+1', '--after', 0)
        self.await_work()

    def directories(self):
        return {'a': [3000, 50_000], **{name: [self.random.randint(300_000, 700_000) for _ in range(self.FILES)] for name in self.order}}

    def counters(self, seconds=PATIENCE_SECONDS):
        tokens = [path.read_text().strip() for path in Path(os.environ['DFS_KEYS']).glob('*/status-token')]
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        counts = {'encoded': 0, 'restored': 0}
        for page in self.cluster.store_pages:
            request = urllib.request.Request(f'http://{page}/metrics', headers={'Authorization': f'Bearer {tokens[0]}'})
            with opener.open(request, timeout=seconds) as reply:
                for kind, count in re.findall(r'^dfs_store_(encoded|restored)_blocks_total\S* (\d+)', reply.read().decode(), re.M):
                    counts[kind] += int(count)
        return counts

    def await_moment(self, random):
        self.order.reverse()
        settings = {'encoded': [self.order[0], '--cold', '2+1', '--after', 0], 'restored': [self.order[1], '--cold', 'off']}
        kinds = random.sample(sorted(settings), 2)
        for machine in self.cluster.machines:
            machine.drive.tell('flush-time', 20_000)  # so that the work outlasts the commands
        self.before = self.counters()
        for kind in kinds:
            self.set_policy(*settings[kind])
        wait_until(f'a block is {kinds[-1]}', lambda: self.counters()[kinds[-1]] > self.before[kinds[-1]], 0.04)
        return random.choice(self.cluster.machines)

    def running_work(self):
        try:
            now, idle_files = self.counters(seconds=0.5), self.FILES - FILES_PER_WRITER
        except OSError:  # a store waits for its drive
            return set()
        names = {'encoded': 'encoding', 'restored': 'restoring'}
        return {name for kind, name in names.items() if 0 < now[kind] - self.before[kind] < idle_files}

    def set_policy(self, directory, *options):
        self.cluster.dfs('policy', 'set', f'/{directory}', *options, '--yes')

    def await_work(self):
        for directory in self.order:
            self.cluster.dfs('policy', 'wait', f'/{directory}')


class Conversion(OneMachine):
    """A cluster of an older release loses power while it is opened, which raises its format and converts the indexes of its stores."""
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
            machine.drive.tell('flush-time', 10_000)
            machine.start()

    @staticmethod
    def has_old_index(store):
        return (store.data / 'index/data.mdb').exists()

    @staticmethod
    def has_new_index(store):
        return (store.data / 'index/tree-a').exists()

    def await_first_start(self, random):
        waiting = [store for store in self.cluster.stores if self.has_old_index(store)]
        if not waiting:
            return None
        store = random.choice(waiting)
        if random.random() < 0.7:  # Otherwise the cut comes while the daemons replay their logs.
            wait_until(f'{store.name} converts', lambda: self.has_new_index(store), 0.002)
        return store.machine

    def await_service(self):
        cluster = self.cluster
        retry(cluster.mount.start)
        self.check(cluster.mount.path)  # ends the session of a killed mount, which health warns of
        self.await_work()
        if len(cluster.machines) == 1:
            # The stores take their new host name one by one, so a leader may have seen them on two machines.
            wait_until('all stores have moved', lambda: len({store['host'] for store in retry(cluster.status)['stores']}) == 1, 0.2)
            cluster.dfs('node', 'accept', '--yes')
        cluster.await_health()
        if (found := json.loads(cluster.dfs('upgrade', 'status', '--json'))['format']) != 17:
            raise Failure(f'the metadata has format {found}')

    def interrupted_work(self, machine):
        return {'conversion' for daemon in machine.daemons if self.has_old_index(daemon) and self.has_new_index(daemon)}

    def check(self, mount):
        found = run(sys.executable, COMPAT / 'tree.py', 'manifest', mount / 't')
        if found != self.manifest:
            raise Failure(f'the old files have changed: {sorted(set(found.splitlines()) ^ set(self.manifest.splitlines()))[:6]}')

    def await_work(self):
        wait_until('the stores are converted', lambda: not any(map(self.has_old_index, self.cluster.stores)), 0.1)


class ConversionOnThree(Conversion):
    archives = ('groups/format-7', 'groups/format-7', '30f7c33-clean', '05f85fe-killed')
    machine_count = 3


SHAPES = {'one': OneMachine, 'three': ThreeMachines, 'cold': ColdData, 'convert-one': Conversion, 'convert-three': ConversionOnThree}
