"""Each test has a directory of its own. One mount changes it; on another, with `-o notify`, it is watched."""
import concurrent.futures
import contextlib
import fcntl
import itertools
import json
import os
import pathlib
import signal
import stat
import subprocess
import sys
import time
import unittest

from inotify import LIBC, PATIENCE, Inotify, checked, merged

ROOT, DFS, DFS_MOUNT = pathlib.Path(os.environ['ROOT']), os.environ['DFS'], os.environ['DFS_MOUNT']
STORM = int(os.environ.get('STORM', 1500))
MS_BIND = 0x1000
MOUNTER = '''
import ctypes, sys
for line in sys.stdin:
    source, target = line.encode().split()
    print(ctypes.CDLL(None).mount(source, target, None, 0x1000, None), flush=True)
'''


def run(*command):
    done = subprocess.run(command, capture_output=True, text=True, timeout=4 * PATIENCE)
    assert done.returncode == 0, done
    return done.stdout


def until(condition):
    end = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < end, 'timed out'
        time.sleep(0.02)


def mount_points(pid='self'):
    points = [line.split()[4] for line in pathlib.Path(f'/proc/{pid}/mountinfo').read_text().splitlines()]
    return {point for point in points if point.startswith(f'{ROOT}/')}


def attributes(directory):
    def of(path):
        s = path.lstat()
        return s.st_ino, s.st_mode, s.st_nlink, s.st_uid, s.st_size, s.st_mtime_ns, s.st_ctime_ns, path.is_file() and s.st_atime_ns
    return {path.name: of(path) for path in directory.iterdir()} | {'.': of(directory)}


class Watched(unittest.TestCase):
    options = 'notify'

    def setUp(self):
        self.name = self.id().rpartition('.')[2]
        self.other = ROOT / 'c/mount1' / self.name
        self.other.mkdir()
        self.sync()
        self.marks = (f'mark{number}' for number in itertools.count())
        self.start()

    def start(self):
        self.point = self.mount('watching')
        self.here = self.point / self.name
        self.note = pathlib.Path(f'/run/dfs/mounts/{self.point.stat().st_dev}.json')
        self.inotify = self.watch(self.here)
        self.drain()
        self.inotify.events.clear()

    def mount(self, name):
        point = ROOT / name
        point.mkdir(exist_ok=True)
        options = ','.join(filter(None, [self.options, os.environ.get('DFS_OPTION')]))
        run(DFS_MOUNT, point, '--nameserver', os.environ['NAMESERVER'], '-o', options, '--log-file', ROOT / f'c/log/{name}.log')
        self.addCleanup(lambda: str(point) in mount_points() and run('umount', '--lazy', point))
        return point

    def watch(self, path):
        inotify = Inotify()
        self.addCleanup(inotify.close)
        inotify.watch(path)
        return inotify

    def worker(self):
        return json.loads(self.note.read_text())['pid']

    def sync(self):
        run(DFS, 'sync', self.other)

    def expect(self, kind, name, inotify=None):
        inotify = inotify or self.inotify
        self.assertTrue(inotify.wait(lambda: inotify.has(kind, name)), f'no {kind} of {name} after {inotify.events[-10:]}')

    def drain(self):
        """Waits until all changes so far have been echoed."""
        self.sync()
        mark = next(self.marks)
        (self.other / mark).mkdir()
        self.assertTrue(self.inotify.wait(lambda: any(event.name == mark for event in self.inotify.events)), 'no events come')
        (self.other / mark).rmdir()
        self.expect('DELETE,ISDIR', mark)

    def story(self, inotify=None):
        return [f'{event.kind} {event.name}' for event in merged((inotify or self.inotify).events) if not event.name.startswith('mark')]

    def feed(self, *options):
        return [json.loads(line) for line in run(DFS, 'watch', self.other, '--once', '--json', *options).splitlines()]

    @contextlib.contextmanager
    def nothing_changes(self):
        self.sync()
        before, cursor = attributes(self.other), self.feed()[-1]['cursor']
        yield
        run(DFS, 'sync', self.here)
        self.assertEqual([line for line in self.feed('--since', cursor) if line['event'] != 'progress'], [])
        self.assertEqual(attributes(self.other), before)
        self.assertEqual(attributes(self.here), before)

    def storm(self, prefix=''):
        """Returns the names that stay."""
        for number in range(STORM):
            path = self.other / f'{prefix}new{number}'
            path.mkdir() if number % 5 == 0 else path.write_text('text')
            if number % 3 == 0:
                path.rename(self.other / f'{prefix}done{number}')
            elif number % 3 == 1:
                path.rmdir() if number % 5 == 0 else path.unlink()
        return {f'{prefix}{"new" if number % 3 else "done"}{number}' for number in range(STORM) if number % 3 != 1}


class Events(Watched):
    def test_a_save_by_rename_keeps_its_order(self):
        (self.other / 'draft').write_text('text')
        (self.other / 'draft').rename(self.other / 'saved')
        self.drain()
        self.assertEqual(self.story(), ['CREATE draft', 'MODIFY draft', 'CLOSE_WRITE draft', 'MOVED_FROM draft', 'MOVED_TO saved'])

    def test_touch(self):
        os.mknod(self.other / 'file')
        self.drain()
        self.inotify.events.clear()
        run('touch', self.other / 'file')
        self.drain()
        self.assertEqual(self.story(), ['ATTRIB file', 'CLOSE_WRITE file'])

    def test_at_close_write_the_file_is_whole(self):
        data = os.urandom(9000000)
        with open(self.other / 'scan', 'wb', 0) as file:
            file.write(data[:5000000])
            os.fsync(file.fileno())
            self.expect('MODIFY', 'scan')
            self.drain()
            self.assertFalse(self.inotify.has('CLOSE_WRITE', 'scan'))
            file.write(data[5000000:])
        self.expect('CLOSE_WRITE', 'scan')
        self.assertTrue((self.here / 'scan').read_bytes() == data)

    def test_a_new_watch_gets_what_follows_it_and_nothing_else(self):
        for number in range(3):
            (self.other / f'{number}/before').mkdir(parents=True)
            self.drain()
            inotify = self.watch(self.here / str(number))
            (self.other / f'{number}/after').mkdir()
            self.expect('CREATE,ISDIR', 'after', inotify)
            self.assertEqual(self.story(inotify), ['CREATE,ISDIR after'])

    def test_each_name_of_a_file_gets_events(self):
        os.mknod(self.other / 'one')
        os.link(self.other / 'one', self.other / 'two')
        self.drain()
        (self.other / 'one').write_text('text')
        for kind, name in itertools.product(['MODIFY', 'CLOSE_WRITE'], ['one', 'two']):
            self.expect(kind, name)

    def test_two_mounts_echo_neither_each_other_nor_themselves(self):
        second = self.mount('second') / self.name
        theirs = self.watch(second)
        for directory, name in (self.here, 'one'), (second, 'two'):
            (directory / name).write_text('text')
            for inotify in self.inotify, theirs:
                self.expect('CLOSE_WRITE', name, inotify)
        run(DFS, 'sync', second)
        with self.nothing_changes():
            time.sleep(2)
        once = [f'{kind} {name}' for name in ('one', 'two') for kind in ('CREATE', 'MODIFY', 'CLOSE_WRITE')]
        for inotify in self.inotify, theirs:
            inotify.read()
            self.assertEqual(self.story(inotify), once)


class Bystanders(Watched):
    def test_who_keeps_looking_sees_no_false_state(self):
        # Entry n is absent, then new<n>, then done<n>, then absent. Odd ones are directories.
        phases, busy, ended = [0], [None], []

        def kind_of(name):
            try:
                return stat.S_IFMT(os.lstat(self.here / name).st_mode)
            except FileNotFoundError:
                return None

        def look():
            looks = 0
            while not ended:
                for number, (prefix, phase) in itertools.product(range(len(phases))[-3:], [('new', 1), ('done', 2)]):
                    name, first, looks = f'{prefix}{number}', phases[number], looks + 1
                    kind = stat.S_IFDIR if number % 2 else stat.S_IFREG
                    seen = kind_of(name) if looks % 7 else kind if name in os.listdir(self.here) else None
                    last = (number == busy[0]) + phases[number]
                    assert seen in {kind if p == phase else None for p in range(first, last + 1)}, (name, seen, first, last)
            return looks

        def change(number, action, *paths):
            busy[0] = number
            action(*paths)
            phases[number] += 1
            busy[0] = None

        with concurrent.futures.ThreadPoolExecutor() as pool:
            looker = pool.submit(look)
            try:
                for number, pause in enumerate([0.15] * 6 + [0.02] * 30):
                    new, done = self.other / f'new{number}', self.other / f'done{number}'
                    make, remove = (os.mkdir, os.rmdir) if number % 2 else (os.mknod, os.unlink)
                    for call in (make, new), (os.rename, new, done), (remove, done):
                        change(number, *call)
                        time.sleep(pause)
                    phases.append(0)
                self.drain()
            finally:
                ended.append(True)
            self.assertGreater(looker.result(), 100)
        self.assertGreater(len(self.story()), 36)

    def arrivals(self):
        """Yields paths that have just been given to a file or a directory, in each way, before the echo of that can have come."""
        for is_directory, way in itertools.product([False, True], ['made', 'moved', 'remade', 'replaced', 'succeeded']):
            make, remove = (os.mkdir, os.rmdir) if is_directory else (lambda path: path.write_text('text'), os.unlink)
            path, spare = self.other / f'{way}{is_directory}', self.other / f'spare-{way}{is_directory}'
            if way in ('remade', 'replaced', 'succeeded'):
                make(path)
            if way in ('moved', 'replaced'):
                make(spare)
            self.drain()
            if way == 'remade':
                remove(path)
            if way == 'succeeded':
                path.rename(spare)
            spare.rename(path) if way in ('moved', 'replaced') else make(path)
            yield self.here / path.name, is_directory

    def test_an_open_file_keeps_its_name(self):
        for path, _ in self.arrivals():
            descriptor = os.open(path, os.O_RDONLY)
            self.addCleanup(os.close, descriptor)
            self.drain()
            self.assertEqual(os.readlink(f'/proc/self/fd/{descriptor}'), str(path))
            self.assertGreater(os.fstat(descriptor).st_nlink, 0)
            self.assertTrue(any(event.name == path.name for event in self.inotify.events), f'no event of {path}')

    def test_a_working_directory_keeps_its_name(self):
        self.addCleanup(os.chdir, '/')
        for path, is_directory in self.arrivals():
            if is_directory:
                os.chdir(path)
                self.drain()
                self.assertEqual(os.readlink('/proc/self/cwd'), str(path))
                os.mkdir('still-alive')

    def check_mounts(self, bind, pid):
        (ROOT / 'source').mkdir(exist_ok=True)
        (ROOT / 'source/file').touch()
        points = set()
        for path, is_directory in self.arrivals():
            bind(ROOT / ('source' if is_directory else 'source/file'), path)
            points.add(str(path))
        self.drain()
        self.assertEqual(points - mount_points(pid), set())

    def test_what_is_moved_to_an_unknown_place_keeps_its_mounts_and_paths(self):
        self.addCleanup(os.chdir, '/')
        for path in 'moved/point', 'far/away':
            (self.other / path).mkdir(parents=True)
        (self.other / 'file').touch()
        self.drain()
        run('mount', '-t', 'tmpfs', 'none', self.here / 'moved/point')
        os.chdir(self.here / 'moved')
        with open(self.here / 'file') as file:
            for name in 'moved', 'file':
                (self.other / name).rename(self.other / 'far/away' / name)
            self.expect('MOVED_FROM,ISDIR', 'moved')
            self.expect('MOVED_FROM', 'file')
            self.drain()
            self.assertEqual(os.readlink(f'/proc/self/fd/{file.fileno()}'), str(self.here / 'far/away/file'))
        self.assertEqual(os.getcwd(), str(self.here / 'far/away/moved'))
        self.assertEqual(sorted(os.listdir('..')), ['file', 'moved'])
        self.assertIn(str(self.here / 'far/away/moved/point'), mount_points())
        run('umount', 'point')

    def test_mounts_on_new_names_stay(self):
        self.check_mounts(lambda source, target: checked(LIBC.mount(bytes(source), bytes(target), None, MS_BIND, None)), 'self')

    def test_mounts_in_another_namespace_stay(self):
        def bind(source, target):
            print(source, target, file=mounter.stdin, flush=True)
            self.assertEqual(mounter.stdout.readline(), '0\n')

        with subprocess.Popen(['unshare', '--mount', sys.executable, '-c', MOUNTER], text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as mounter:
            self.check_mounts(bind, mounter.pid)

    def test_times_stay(self):
        for name in 'written', 'dated', 'moved':
            (self.other / name).write_text('text')
        os.utime(self.other / 'dated', (1000, 2000))
        os.chmod(self.other / 'written', 0o4755)
        (self.other / 'moved').rename(self.other / 'renamed')
        (self.other / 'last').mkdir()
        before = attributes(self.other)
        with self.nothing_changes():
            self.expect('CREATE,ISDIR', 'last')
            self.expect('CLOSE_WRITE', 'written')
        self.assertEqual(attributes(self.here), before)

    def test_locks_stay(self):
        for lock in fcntl.flock, fcntl.lockf:
            name = lock.__name__
            with open(self.here / name, 'w') as held:
                lock(held, fcntl.LOCK_EX)
                with open(self.other / name, 'a') as file:
                    file.write('text')
                self.expect('CLOSE_WRITE', name)
                os.chmod(self.other / name, 0o600)
                self.drain()
                with open(self.other / name, 'a') as file:
                    self.assertRaises(BlockingIOError, lock, file, fcntl.LOCK_EX | fcntl.LOCK_NB)


class Storms(Watched):
    options = 'notify,recover=999'

    def weaker_kind(self, kind, name):
        return {'CREATE': 'ATTRIB', 'MOVED_TO': 'ATTRIB' if (self.other / name).is_dir() else 'MODIFY'}.get(kind)

    def check_storm(self, disturb, weaker_max=0):
        points = mount_points()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            storm = pool.submit(self.storm)
            self.inotify.wait(lambda: self.inotify.events)
            disturb()
            names = storm.result()
        with self.nothing_changes():
            for _ in range(3):  # the echoes lag behind
                count = len(self.inotify.events)
                self.inotify.read(0.5)
                disturb()
                self.inotify.read()
            while count != len(self.inotify.events):
                count = len(self.inotify.events)
                self.inotify.read(2)
        self.drain()
        self.assertEqual(set(os.listdir(self.here)), names)
        self.assertEqual(mount_points(), points)
        told = {(event.kind.partition(',')[0], event.name) for event in self.inotify.events}
        due = {('CREATE', f'new{number}') for number in range(STORM)} | {('DELETE', f'new{number}') for number in range(1, STORM, 3)}
        due |= {('MOVED_TO', f'done{number}') for number in range(0, STORM, 3)}
        weaker = {(kind, name) for kind, name in due - told if (self.weaker_kind(kind, name), name) in told}
        if 0 < len(weaker) <= weaker_max:
            print('weaker events came for', weaker)
            due -= weaker
        self.assertEqual(sorted(due - told)[:10], [], f'{len(due - told)} events are missing')

    def test_crashes_change_nothing(self):
        def crash():
            pid = self.worker()
            os.kill(pid, signal.SIGKILL)
            until(lambda: self.worker() != pid)
            os.statvfs(self.point)
        self.check_storm(crash, weaker_max=4)  # one for each crash: a killed thread has looked that name up

    def test_remounts_change_nothing(self):
        self.check_storm(lambda: run(DFS, 'remount', self.point))

    def test_umount_works(self):
        for prefix, command in ('a', ['umount']), ('b', [DFS, 'umount']):
            pid = self.worker()
            with concurrent.futures.ThreadPoolExecutor() as pool:
                storm = pool.submit(self.storm, prefix)
                self.assertTrue(self.inotify.wait(lambda: len(self.inotify.events) > 50))
                run(*command, self.point)
                until(lambda: not os.path.exists(f'/proc/{pid}/exe'))
                self.assertEqual(storm.result(), {name for name in os.listdir(self.other) if name.startswith(prefix)})
            self.start()


unittest.main()
