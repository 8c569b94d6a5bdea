"""The claims of csi.sh. After each test its volumes and snapshots are deleted, and nothing of them may be left."""
import concurrent.futures
import contextlib
import errno
import json
import os
import pathlib
import signal
import subprocess
import threading
import time
import unittest

from csi_client import Client, status_of

ROOT = pathlib.Path(os.environ['ROOT'])
TOOLS = pathlib.Path(os.environ['DFS_BUILD'], 'tools')
VOLUMES = ROOT / 'c/mount1/volumes'
MIB = 1 << 20
SHARED = {'mount': {}, 'access_mode': {'mode': 'MULTI_NODE_MULTI_WRITER'}}
BLOCK = {'block': {}, 'access_mode': {'mode': 'SINGLE_NODE_WRITER'}}
BAD_NAMES = ['..', '.', '/', '../outside', 'a/b', 'a/', '.new', '.deleted', '.snap', 'a\0b', 'a@b', '-o', 'a,ro', 'ü\n', 'x' * 5000]


def until(condition):
    end = time.monotonic() + 90
    while not condition():
        assert time.monotonic() < end, 'timed out'
        time.sleep(0.02)


def dfs(*args):
    return subprocess.run([TOOLS / 'dfs', *args], check=True, stdout=subprocess.PIPE, text=True).stdout


class Driver(Client):
    def __init__(self, name, *options):
        super().__init__(ROOT / f'{name}.sock')
        self.command = [TOOLS / 'dfs-csi', '--socket', self.socket, '--nameserver', os.environ['NAMESERVER'], *options]
        self.log = ROOT / f'c/log/csi-{name}.log'
        self.start()

    def start(self, *options):
        env = os.environ | {'DFS_KEYS': ROOT / 'client-keys', 'DFS_LOG_FILE': ROOT / 'c/log/volumes.log'}
        with open(self.log, 'a') as log:
            self.process = subprocess.Popen([*self.command, *options], env=env, stdout=log, stderr=log)
        until(lambda: status_of(self.Probe) == 'OK')

    def stop(self, how=signal.SIGTERM):
        self.process.send_signal(how)
        assert self.process.wait(60) == (0 if how == signal.SIGTERM else -how)

    def restart(self, *options, how=signal.SIGTERM):
        self.stop(how)
        self.start(*options)


controller = Driver('controller', '--controller')
node = Driver('node', '--node', 'node1', '--registration-socket', ROOT / 'registration.sock')
background = concurrent.futures.ThreadPoolExecutor(8)


def tearDownModule():
    controller.stop()
    node.stop()


def create(name, size=16 * MIB, volume=None, snapshot=None, **fields):
    if volume or snapshot:
        fields['volume_content_source'] = {'volume': {'volume_id': volume}} if volume else {'snapshot': {'snapshot_id': snapshot}}
    defaults = {'capacity_range': {'required_bytes': size}, 'volume_capabilities': [SHARED]}
    return controller.CreateVolume(name=name, **defaults | fields).volume


def expand(volume, **capacity_range):
    return controller.ControllerExpandVolume(volume_id=volume, capacity_range=capacity_range).capacity_bytes


def take_snapshot(name, volume):
    return controller.CreateSnapshot(name=name, source_volume_id=volume).snapshot


def volume_ids():
    return [entry.volume.volume_id for entry in controller.ListVolumes().entries]


def snapshot_ids(**fields):
    return [entry.snapshot.snapshot_id for entry in controller.ListSnapshots(**fields).entries]


def with_flags(*flags):
    return SHARED | {'mount': {'mount_flags': flags}}


def stage(volume, staging='staging', capability=SHARED):
    node.NodeStageVolume(volume_id=volume, staging_target_path=str(ROOT / staging), volume_capability=capability)


def unstage(volume, staging='staging'):
    node.NodeUnstageVolume(volume_id=volume, staging_target_path=str(ROOT / staging))


def publish(volume, target, staging='staging', readonly=False, group=''):
    node.NodePublishVolume(volume_id=volume, staging_target_path=str(ROOT / staging), target_path=str(ROOT / target),
                           volume_capability=SHARED | {'mount': {'volume_mount_group': group}}, readonly=readonly)
    return ROOT / target


def unpublish(volume, target):
    node.NodeUnpublishVolume(volume_id=volume, target_path=str(ROOT / target))


def statistics(volume, path):
    return node.NodeGetVolumeStats(volume_id=volume, volume_path=str(path))


@contextlib.contextmanager
def mounted(volume, target, staging='staging'):
    """Makes each call twice, which must make no difference."""
    for _ in range(2):
        stage(volume, staging)
        path = publish(volume, target, staging)
    assert mount_points().count(str(path)) == mount_points().count(str(ROOT / staging)) == 1
    yield path
    for _ in range(2):
        unpublish(volume, target)
        unstage(volume, staging)
    assert not path.exists() and str(ROOT / staging) not in mount_points()


def mount_points():
    return [line.split()[4] for line in pathlib.Path('/proc/self/mountinfo').read_text().splitlines()]


def kill_mount(path):
    note = json.loads(pathlib.Path(f'/run/dfs/mounts/{path.stat().st_dev}.json').read_text())
    os.kill(note['pid'], signal.SIGKILL)


def populate(volume, files):
    for n in range(files):
        (VOLUMES / volume / str(n)).write_text(str(n))
    return contents(volume)


def contents(volume):
    top = VOLUMES / volume
    return {str(p.relative_to(top)): (p.lstat().st_mode, p.lstat().st_uid, p.lstat().st_nlink, p.is_file() and hash(p.read_bytes()))
            for p in [top, *top.rglob('*')]}


def stores_of(file):
    """The distinct sets of stores that hold its blocks."""
    with open(file, 'rb') as opened:
        os.fsync(opened.fileno())
    return {frozenset(copy['store'] for copy in block['copies']) for block in json.loads(dfs('where', '--json', file))['blocks']}


def replicas_of(file):
    return {len(stores) for stores in stores_of(file)}


def is_swept():
    return not os.listdir(VOLUMES / '.new') and not os.listdir(VOLUMES / '.deleted')


class CsiTest(unittest.TestCase):
    def expect(self, status, call, *args, **fields):
        self.assertEqual(status_of(call, *args, **fields), status, (args, fields))

    def expect_errno(self, number, call, *args):
        with self.assertRaises(OSError) as raised:
            call(*args)
        self.assertEqual(raised.exception.errno, number)

    def tearDown(self):
        for volume in volume_ids() * 2:
            controller.DeleteVolume(volume_id=volume)
        for snapshot in snapshot_ids() * 2:
            controller.DeleteSnapshot(snapshot_id=snapshot)
        until(lambda: sorted(os.listdir(VOLUMES)) == ['.deleted', '.new'] and is_swept())
        until(lambda: 'csi' not in dfs('snapshot', 'ls', '--json', VOLUMES))


class Requests(CsiTest):
    def test_the_driver_describes_itself(self):
        self.assertEqual(node.GetPluginInfo().name, 'csi.dfs')
        self.assertEqual(node.NodeGetInfo().node_id, 'node1')
        self.assertEqual(node.GetPluginCapabilities().SerializeToString().hex(), '0a040a0208010a0412020801')
        self.assertEqual([c.rpc.type for c in controller.ControllerGetCapabilities().capabilities], [1, 3, 4, 5, 6, 7, 9])
        self.assertEqual([c.rpc.type for c in node.NodeGetCapabilities().capabilities], [1, 2, 4, 6])
        self.assertGreater(controller.GetCapacity().available_capacity, MIB)
        self.assertEqual(controller.GetCapacity(volume_capabilities=[BLOCK]).available_capacity, 0)
        self.expect('UNIMPLEMENTED', node.ListVolumes)

    def test_the_socket_is_private_and_is_not_taken_over(self):
        self.assertEqual(node.socket.stat().st_mode & 0o77, 0)
        self.assertIn(b'in use', subprocess.run(node.command, capture_output=True, timeout=60).stderr)
        node.Probe()

    def test_the_driver_exits_if_the_kubelet_refuses_it(self):
        kubelet = Client(ROOT / 'registration.sock')
        self.assertEqual(kubelet.GetInfo().endpoint, str(node.socket))
        kubelet.NotifyRegistrationStatus(plugin_registered=True)
        status_of(kubelet.NotifyRegistrationStatus, error='no')
        self.assertEqual(node.process.wait(60), 1)
        node.start()

    def test_each_required_field_is_required(self):
        path = str(ROOT / 'unused')
        for call, fields in [
            (controller.CreateVolume, dict(name='a', volume_capabilities=[SHARED])),
            (controller.DeleteVolume, dict(volume_id='a')),
            (controller.ControllerExpandVolume, dict(volume_id='a', capacity_range={'required_bytes': 1})),
            (controller.ValidateVolumeCapabilities, dict(volume_id='a', volume_capabilities=[SHARED])),
            (controller.CreateSnapshot, dict(name='s', source_volume_id='a')),
            (controller.DeleteSnapshot, dict(snapshot_id='s')),
            (node.NodeStageVolume, dict(volume_id='a', staging_target_path=path, volume_capability=SHARED)),
            (node.NodeUnstageVolume, dict(volume_id='a', staging_target_path=path)),
            (node.NodePublishVolume, dict(volume_id='a', target_path=path, volume_capability=SHARED)),
            (node.NodeUnpublishVolume, dict(volume_id='a', target_path=path)),
            (node.NodeGetVolumeStats, dict(volume_id='a', volume_path=path)),
        ]:
            for missing in fields:
                self.expect('INVALID_ARGUMENT', call, **fields | {missing: None})
        self.expect('FAILED_PRECONDITION', node.NodePublishVolume, volume_id='a', target_path=path, volume_capability=SHARED)

    def test_invalid_requests_create_nothing(self):
        for capability in BLOCK, {'mount': {}}, SHARED | {'mount': {'fs_type': 'ext4'}}, with_flags('ro,subdir=/'):
            self.expect('INVALID_ARGUMENT', create, 'a', volume_capabilities=[SHARED, capability])
        for option in 'mem=1Mi', 'mem=256XB', 'mem=17179869185G', 'mem', 'timeo=0', 'snapdir=a/b', 'ro=1':
            self.expect('INVALID_ARGUMENT', create, 'a', volume_capabilities=[with_flags(option)])
        for parameters in {'mode': '8'}, {'uid': '-1'}, {'gid': '4294967296'}, {'inodes': ''}, {'other': '1'}:
            self.expect('INVALID_ARGUMENT', create, 'a', parameters=parameters)
        for parameters in *({'replicas': bad} for bad in ('0', '', '-1', '2x', '99', '257')), {'class': 'nvme'}, {'class': ''}:
            self.expect('INVALID_ARGUMENT', create, 'a', parameters=parameters)
            self.expect('INVALID_ARGUMENT', controller.GetCapacity, parameters=parameters)
        self.expect('INVALID_ARGUMENT', create, 'a', -1)
        self.expect('INVALID_ARGUMENT', create, 'a', capacity_range={'required_bytes': 2, 'limit_bytes': 1})
        self.expect('INVALID_ARGUMENT', controller.send, '/csi.v1.Controller/CreateVolume', b'\xff\xff')
        self.expect('NOT_FOUND', create, 'a', volume='a')
        self.assertEqual(volume_ids(), [])

    def test_unknown_and_malformed_ids_reach_nothing(self):
        create('a')
        for bad in ['unknown', *BAD_NAMES]:
            controller.DeleteVolume(volume_id=bad)
            controller.DeleteSnapshot(snapshot_id=bad)
            self.expect('NOT_FOUND', create, 'b', volume=bad)
            self.expect('NOT_FOUND', create, 'b', snapshot=bad)
            self.expect('NOT_FOUND', take_snapshot, 's', bad)
            self.expect('NOT_FOUND', expand, bad, required_bytes=MIB)
            self.expect('NOT_FOUND', controller.ValidateVolumeCapabilities, volume_id=bad, volume_capabilities=[SHARED])
            self.expect('NOT_FOUND', stage, bad)
            self.expect('NOT_FOUND', statistics, bad, 'some/path')
        self.assertEqual(volume_ids(), ['a'])

    def test_any_name_gets_an_id_of_its_own(self):
        names = [*BAD_NAMES, 'x' * 128, create('..').volume_id]
        for name in names:
            take_snapshot(name, create(name).volume_id)
        self.assertEqual((len(volume_ids()), len(snapshot_ids())), (len(names), len(names)))
        self.assertEqual(os.listdir(VOLUMES.parent), ['volumes'])


class Volumes(CsiTest):
    def test_creation_is_idempotent(self):
        statuses = set(background.map(lambda _: status_of(create, 'a'), range(8)))
        self.assertEqual(statuses - {'ABORTED'}, {'OK'})
        self.assertEqual(create('a', MIB).capacity_bytes, 16 * MIB)
        self.assertEqual(create('b', 0).capacity_bytes, 1024 * MIB)
        self.expect('ALREADY_EXISTS', create, 'a', 17 * MIB)
        self.expect('ALREADY_EXISTS', create, 'a', capacity_range={'limit_bytes': MIB})
        self.expect('ALREADY_EXISTS', create, 'a', volume='b')
        for capability in SHARED, BLOCK:
            response = controller.ValidateVolumeCapabilities(volume_id='a', volume_capabilities=[capability])
            self.assertEqual(response.HasField('confirmed'), capability is SHARED)

    def test_parameters_set_the_owner_and_limit_the_files(self):
        create('a', parameters={'mode': '2770', 'uid': '7', 'gid': '8', 'inodes': '5', 'csi.storage.k8s.io/pv/name': 'a'})
        root = (VOLUMES / 'a').stat()
        self.assertEqual((root.st_mode, root.st_uid, root.st_gid, VOLUMES.stat().st_mode), (0o42770, 7, 8, 0o40700))
        expand('a', required_bytes=32 * MIB)
        self.expect_errno(errno.EDQUOT, populate, 'a', 20)

    def test_other_directories_are_left_alone(self):
        (VOLUMES / 'other').mkdir(parents=True)
        self.expect('ALREADY_EXISTS', create, 'other')
        controller.DeleteVolume(volume_id='other')
        self.assertEqual(volume_ids(), [])
        (VOLUMES / 'other').rmdir()

    def test_a_very_deep_tree_is_deleted(self):
        create('a')
        subprocess.run(['mkdir', '-p', VOLUMES / 'a' / ('d/' * 530)], check=True)

    def test_pages_skip_nothing_when_entries_are_deleted(self):
        for name in 'abcde':
            take_snapshot(name, create(name).volume_id)
        self.assertEqual((snapshot_ids(source_volume_id='b'), snapshot_ids(snapshot_id='c')), (['b'], ['c']))
        self.assertEqual(snapshot_ids(snapshot_id='unknown'), [])
        for kind, list_page, delete in [('volume', controller.ListVolumes, controller.DeleteVolume),
                                        ('snapshot', controller.ListSnapshots, controller.DeleteSnapshot)]:
            token = ''
            for expected in 'ab', 'cd', 'e':
                page = list_page(max_entries=2, starting_token=token)
                self.assertEqual([getattr(getattr(entry, kind), f'{kind}_id') for entry in page.entries], list(expected))
                delete(**{f'{kind}_id': expected[0]})
                token = page.next_token
            self.assertEqual(token, '')
            self.expect('ABORTED', list_page, starting_token='invalid-token')
            self.expect('INVALID_ARGUMENT', list_page, max_entries=-1)

    def test_a_snapshot_outlives_its_volume(self):
        top = VOLUMES / create('a').volume_id
        (top / 'directory').mkdir(0o750)
        (top / 'file').write_bytes(os.urandom(5 * MIB))
        os.chown(top / 'file', 7, 8)
        os.link(top / 'file', top / 'directory/link')
        os.symlink('missing', top / 'symlink')
        before = contents('a')
        snapshot = take_snapshot('s', 'a')
        self.assertTrue(snapshot.ready_to_use and abs(snapshot.creation_time.seconds - time.time()) < 100)
        with open(top / 'file', 'r+') as file:
            file.write('changed in place')
        controller.DeleteVolume(volume_id='a')
        until(is_swept)
        self.assertEqual(take_snapshot('s', 'a'), snapshot)
        self.expect('OUT_OF_RANGE', create, 'b', MIB, snapshot='s')
        restored = create('b', snapshot.size_bytes, snapshot='s')
        self.assertEqual(restored.content_source.snapshot.snapshot_id, 's')
        self.expect('ALREADY_EXISTS', take_snapshot, 's', 'b')
        controller.DeleteSnapshot(snapshot_id='s')
        self.assertEqual(create('b', snapshot.size_bytes, snapshot='s'), restored)
        self.assertEqual(contents('b'), before)
        (VOLUMES / 'b/more').write_bytes(bytes(MIB))

    def test_a_clone_is_atomic(self):
        # A writer stores the number of its round in each file in turn: at any moment they differ in one place at most.
        create('a')
        files = [os.open(VOLUMES / 'a' / str(n), os.O_CREAT | os.O_WRONLY) for n in range(20)]
        running, stop = threading.Event(), threading.Event()

        def write():
            number = 0
            while not stop.is_set():
                number += 1
                for file in files:
                    os.pwrite(file, b'%9d' % number, 0)
                running.set()
        writer = background.submit(write)
        running.wait(60)
        status = status_of(create, 'b', volume='a')
        stop.set()
        writer.result()
        for file in files:
            os.close(file)
        self.assertEqual(status, 'OK')
        rounds = [int((VOLUMES / 'b' / str(n)).read_text()) for n in range(20)]
        self.assertTrue(rounds == sorted(rounds, reverse=True) and rounds[0] - rounds[-1] <= 1, rounds)
        self.assertEqual(snapshot_ids(), [])
        self.expect('OUT_OF_RANGE', create, 'c', MIB, volume='a')


class Policies(CsiTest):
    """The cluster has an SSD and a hard disk, and two replicas by default."""

    def test_parameters_decide_where_the_data_is(self):
        for name in 'ssd', 'hdd':
            for _ in range(2):
                create(name, parameters={'replicas': '1', 'class': name})
            (VOLUMES / name / 'file').write_bytes(os.urandom(9 * MIB))
        self.assertEqual([stores_of(VOLUMES / name / 'file') for name in ('ssd', 'hdd')], [{frozenset([s])} for s in ('store1', 'store2')])
        create('plain')
        for name, parameters in ('ssd', {}), ('ssd', {'replicas': '2'}), ('ssd', {'class': 'hdd'}), ('plain', {'replicas': '1'}):
            self.expect('ALREADY_EXISTS', create, name, parameters=parameters)

    def test_a_copy_follows_its_own_class(self):
        create('single', parameters={'replicas': '1'})
        (VOLUMES / 'single/file').write_bytes(os.urandom(5 * MIB))
        os.link(VOLUMES / 'single/file', VOLUMES / 'single/link')
        take_snapshot('s', 'single')
        create('clone', volume='single')
        create('restored', snapshot='s', parameters={'replicas': '2'})
        create('back', volume='clone', parameters={'replicas': '1'})
        for name, replicas in ('single', 1), ('clone', 2), ('restored', 2), ('back', 1):
            self.assertEqual((replicas_of(VOLUMES / name / 'file'), contents(name)), ({replicas}, contents('single')), name)

    def test_cold_data_moves_to_the_hard_disk(self):
        parameters = {'replicas': '1', 'class': 'ssd', 'cold': 'hdd', 'after': '0'}
        for _ in range(2):
            create('a', parameters=parameters)
        for other in {'cold': 'off'}, {'after': '7d'}:
            self.expect('ALREADY_EXISTS', create, 'a', parameters=parameters | other)
        for bad in {'cold': '9+1'}, {'cold': ''}, {'cold': 'hdd', 'after': 'soon'}, {'after': '7d'}:
            self.expect('INVALID_ARGUMENT', create, 'b', parameters=bad)
        (VOLUMES / 'a/file').write_bytes(os.urandom(MIB))
        dfs('sync', VOLUMES)
        dfs('policy', 'wait', VOLUMES / 'a', '--timeout', '2m')
        block, = json.loads(dfs('where', '--json', VOLUMES / 'a/file'))['blocks']
        self.assertEqual([fragment['store'] for fragment in block['cold']['fragments']], ['store2'])

    def test_what_the_stores_cannot_meet_is_refused(self):
        for parameters in {'replicas': '3'}, {'class': 'ssd'}, {'cold': '2+1'}:
            self.expect('RESOURCE_EXHAUSTED', create, 'a', parameters=parameters)
            self.assertEqual(controller.GetCapacity(parameters=parameters).available_capacity, 0)
        self.assertEqual(volume_ids(), [])

    def test_capacity_follows_the_parameters_and_the_quota(self):
        def capacity(**parameters):
            return controller.GetCapacity(parameters=parameters).available_capacity
        self.assertAlmostEqual(capacity(replicas='1', mode='0700') / capacity(), 2, delta=0.3)
        dfs('quota', 'set', VOLUMES, '8M')
        self.assertEqual(capacity(replicas='1'), 8 * MIB)
        dfs('quota', 'rm', VOLUMES)

    def test_an_omitted_parameter_is_inherited(self):
        controller.GetCapacity()
        dfs('policy', 'set', VOLUMES, '--replicas', '1', '--yes')
        create('a', parameters={'class': 'hdd'})
        create('b')
        for name in 'ab':
            (VOLUMES / name / 'file').write_text('data')
        self.assertEqual((stores_of(VOLUMES / 'a/file'), replicas_of(VOLUMES / 'b/file')), ({frozenset(['store2'])}, {1}))
        controller.DeleteVolume(volume_id='b')
        dfs('policy', 'rm', VOLUMES, '--yes')


class Mounts(CsiTest):
    def test_fsgroup_is_applied_only_if_the_root_lacks_it(self):
        def after_start(volume, group, **fields):
            publish(volume, 'member', group=group, **fields)
            unpublish(volume, 'member')
            return [(s.st_gid, s.st_mode & 0o7777) for s in (os.stat(path / name) for name in ('.', 'd', 'd/file', 'link'))]

        create('a', parameters={'mode': '0700'})
        (ROOT / 'not-shared').mkdir(0o700)
        untouched = [(0, 0o700), (0, 0o700), (0, 0o400), (0, 0o700)]
        with mounted('path:/volumes/a', 'pod') as path:
            (path / 'd').mkdir(0o700)
            (path / 'd/file').touch(0o400)
            (path / 'link').symlink_to(ROOT / 'not-shared')
            self.assertEqual(after_start('path:/volumes/a', '7'), untouched)
        with mounted('a', 'pod') as path:
            self.assertEqual(after_start('a', '7', readonly=True), untouched)
            self.assertEqual(after_start('a', '7'), [(7, 0o2770), (7, 0o2770), (7, 0o660), (0, 0o700)])
            (path / 'd/file').chmod(0o600)
            self.assertEqual(after_start('a', '7')[2], (7, 0o600))
            self.assertEqual(after_start('a', '8')[2], (8, 0o660))
            for bad in 'staff', '-1', '7x', '4294967295', '4294967296':
                self.expect('INVALID_ARGUMENT', publish, 'a', 'member', group=bad)

    def test_two_mounts_share_a_volume_and_its_size(self):
        create('a')
        with mounted('a', 'pod1') as one, mounted('a', 'pod2', 'staging2') as two:
            data = os.urandom(12 * MIB)
            (one / 'first').write_bytes(data)
            self.assertTrue((two / 'first').read_bytes() == data)
            until(lambda: statistics('a', two).usage[0].used >= 12 * MIB)
            self.assertEqual(statistics('a', two).usage[0].total, 16 * MIB)
            self.expect_errno(errno.EDQUOT, (two / 'second').write_bytes, data)
            create('full', volume='a')
            self.assertEqual([expand('a', required_bytes=size * MIB) for size in (64, 64, 32)], [64 * MIB] * 3)
            self.expect('OUT_OF_RANGE', expand, 'a', limit_bytes=MIB)
            (two / 'second').write_bytes(data)
            until(lambda: statistics('a', one).usage[0].total == 64 * MIB)

    def test_a_volume_larger_than_the_cluster_is_not_reported_as_used(self):
        create('a', 1 << 55)
        with mounted('a', 'pod') as path:
            usage = statistics('a', path).usage[0]
            self.assertTrue(usage.used < MIB and 0 < usage.available < usage.total, usage)

    def test_a_static_volume_is_any_directory_and_is_never_deleted(self):
        directory = VOLUMES.parent / 'data, old'
        directory.mkdir()
        with mounted('path:/data, old', 'pod') as path, mounted('path:/', 'all', 'staging2') as top:
            (path / 'file').write_text('kept')
            controller.DeleteVolume(volume_id='path:/data, old')
            self.assertEqual((top / 'data, old/file').read_text(), 'kept')
        for bad in 'path:', 'path:volumes', 'path:/missing', 'path:/volumes/..', 'path:/\0':
            self.expect('NOT_FOUND', stage, bad)
        (directory / 'file').unlink()
        directory.rmdir()

    def test_options_and_the_read_only_flag_apply(self):
        create('a')
        self.expect('FAILED_PRECONDITION', stage, 'a', capability=with_flags('subdir=/'))
        self.expect('INVALID_ARGUMENT', stage, 'a', capability=with_flags('mem=much'))
        stage('a', capability=with_flags('noexec', 'mem=64Mi'))
        with mounted('a', 'writer') as writer:
            reader = publish('a', 'reader', readonly=True)
            flags = os.ST_RDONLY | os.ST_NOSUID | os.ST_NODEV | os.ST_NOEXEC
            self.assertEqual(os.statvfs(reader).f_flag & flags, flags)
            (writer / 'file').touch()
            self.expect_errno(errno.EROFS, (reader / 'file').unlink)
            self.expect('ALREADY_EXISTS', publish, 'a', 'reader')
            unpublish('a', 'reader')

    def test_the_mounts_of_another_volume_are_left_alone(self):
        create('a')
        create('b')
        with mounted('a', 'pod') as path:
            self.expect('ALREADY_EXISTS', stage, 'b')
            self.expect('ALREADY_EXISTS', publish, 'b', 'other')
            self.expect('NOT_FOUND', statistics, 'b', path)
            self.expect('NOT_FOUND', unpublish, 'b', 'pod')
            unstage('b')
            self.assertLessEqual({str(path), str(ROOT / 'staging')}, set(mount_points()))


class Faults(CsiTest):
    def test_open_files_survive_a_restart_of_the_driver(self):
        create('a')
        with mounted('a', 'pod') as path, open(path / 'log', 'wb', 0) as log:
            for how in signal.SIGTERM, signal.SIGKILL:
                node.restart(how=how)
                log.write(b'line\n')
                self.assertFalse(statistics('a', path).volume_condition.abnormal)
        self.assertEqual((VOLUMES / 'a/log').read_text(), 'line\n' * 2)

    def test_a_crashed_mount_recovers(self):
        create('a')
        (VOLUMES / 'a/file').write_text('kept')
        with mounted('a', 'pod') as path:
            kill_mount(path)
            until(lambda: os.path.exists(path / 'file'))
            self.assertEqual((path / 'file').read_text(), 'kept')
            self.assertFalse(statistics('a', path).volume_condition.abnormal)

    def test_a_new_pod_replaces_a_crashed_mount(self):
        create('a')
        stage('a', capability=with_flags('norecover'))
        with mounted('a', 'old') as path:
            kill_mount(path)
            until(lambda: status_of(statistics, 'a', path) == 'OK' and statistics('a', path).volume_condition.abnormal)
            (publish('a', 'new') / 'file').touch()
            unpublish('a', 'new')
        self.assertEqual(os.listdir(VOLUMES / 'a'), ['file'])

    def test_an_interrupted_clone_is_whole_or_absent(self):
        create('a')
        before = populate('a', 300)

        def start_clone(name):
            until(is_swept)
            call = background.submit(status_of, create, name, volume='a')
            until(lambda: call.done() or os.listdir(VOLUMES / '.new'))
            return call

        def finish_clone(name):
            until(lambda: status_of(create, name, volume='a') == 'OK')
            self.assertEqual(contents(name), before)

        status_of(create, 'impatient', volume='a', timeout=0.05)
        finish_clone('impatient')

        call = start_clone('killed')
        controller.restart(how=signal.SIGKILL)
        self.assertIn(call.result(), ['UNAVAILABLE', 'OK'])
        finish_clone('killed')

        call = start_clone('overlapped')
        second = Driver('second', '--controller')
        self.assertIn(call.result(), ['ABORTED', 'UNAVAILABLE', 'OK'])
        second.stop()
        finish_clone('overlapped')

        controller.DeleteVolume(volume_id='a')
        controller.restart(how=signal.SIGKILL)
        until(is_swept)

    def test_calls_fail_while_the_servers_are_down_and_work_afterwards(self):
        create('a')
        create('doomed')
        with mounted('a', 'pod') as path:
            for driver in controller, node:
                driver.restart('--timeout=1')
            until(lambda: status_of(volume_ids) == 'OK')
            (path / 'file').write_text('not synced')
            name_servers = [data.name for data in ROOT.glob('c/name?')]
            for server in name_servers:
                dfs('dev', 'kill', '--root', ROOT / 'c', server)
            late = Driver('late', '--controller', '--timeout=1')
            unpublish('a', 'pod')
            calls = [lambda: create('b'), lambda: take_snapshot('s', 'a'), lambda: controller.DeleteVolume(volume_id='doomed'),
                     late.GetCapacity, lambda: stage('a', 'staging2'), lambda: unstage('a')]
            self.assertEqual(list(background.map(status_of, calls)), ['UNAVAILABLE'] * len(calls))
            for server in name_servers:
                dfs('dev', 'start', '--root', ROOT / 'c', server)
            node.restart()
            for call in calls:
                until(lambda: status_of(call) == 'OK')
            unstage('a', 'staging2')
            late.stop()
            controller.restart()
        self.assertEqual((volume_ids(), (VOLUMES / 'a/file').read_text()), (['a', 'b'], 'not synced'))


if __name__ == '__main__':
    unittest.main()
