"""What remount.py and recover.py share. Each test has a mount of a directory of its own, which another mount sees too."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

ROOT = pathlib.Path(os.environ['ROOT'])
DFS, PROGRAM, MOUNT = ROOT / 'bin/dfs', ROOT / 'bin/dfs-mount', ROOT / 'mount'
LOG = ROOT / 'c/log/live.log'
USER = {'user': 1234, 'group': 1234, 'extra_groups': []}


def until(condition):
    end = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < end, 'timed out'
        time.sleep(0.02)


def dfs(*args, code=0, **how):
    done = subprocess.run([DFS, *args], capture_output=True, text=True, **how)
    assert done.returncode == code, done
    return done.stdout + done.stderr


def cluster(*args):
    return dfs(*args, '--root', ROOT / 'c')


@contextlib.contextmanager
def stopped_stores():
    # A child process would close its copies of our descriptors, and so wait for files that are being replayed.
    pids = [store['pid'] for store in json.loads((ROOT / 'c/cluster.json').read_text())['stores']]
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


def remount(*args, **how):
    return dfs('remount', MOUNT, *args, **how)


def program_that(in_trial=':', at_takeover=':', program=PROGRAM):
    path = ROOT / 'wrapper'
    path.write_text(f'#!/bin/bash\nif [ "$1" = --check-takeover ]; then {in_trial}; else {at_takeover}; fi\nexec {program} "$@"\n')
    path.chmod(0o755)
    return f'--program={path}'


def program_with_other_libfuse(*defines):
    """Returns a dfs-mount that needs a library of its own, made of other_libfuse.c, and that library."""
    directory = pathlib.Path(tempfile.mkdtemp(dir=ROOT))
    program, library = shutil.copy(PROGRAM, directory), directory / 'libother.so'
    source = pathlib.Path(__file__).with_name('other_libfuse.c')
    subprocess.run(['clang', '-shared', '-fPIC', f'-Wl,-soname,{library.name}', *defines, source, '-o', library], check=True)
    for change in ['--add-needed', library.name], ['--add-rpath', directory]:
        subprocess.run(['patchelf', *change, program], check=True)
    return program, library


def statistics():
    return json.loads(os.getxattr(MOUNT, 'system.dfs.stats'))


def waiting(request):
    return [one['request'] for one in statistics()['waiting']].count(request)


def lock_waits():
    return waiting('lock')


class LiveMount(unittest.TestCase):
    options = 'max_read=65536,norecover'

    def setUp(self):
        self.other = ROOT / 'c/mount1' / self.id()
        self.other.mkdir()
        MOUNT.mkdir(exist_ok=True)
        subprocess.run([PROGRAM, MOUNT, '--nameserver', os.environ['NAMESERVER'], '--subdir', f'/{self.id()}', '--snapdir', '.old',
                        '-o', self.options, '--log-file', LOG], check=True)
        self.note = pathlib.Path(f'/run/dfs/mounts/{MOUNT.stat().st_dev}.json')
        self.pid = self.worker()
        self.addCleanup(lambda: f' {MOUNT} ' in pathlib.Path('/proc/mounts').read_text() and dfs('umount', '--lazy', MOUNT))

    def worker(self):
        return json.loads(self.note.read_text())['pid']

    def libraries(self):
        return pathlib.Path(f'/proc/{self.worker()}/maps').read_text()

    def open(self, path, mode='w+b'):
        return self.enterContext(open(path, mode, 0))

    def directory(self, path):
        descriptor = os.open(path, os.O_RDONLY)
        self.addCleanup(os.close, descriptor)
        return pathlib.Path(f'/proc/self/fd/{descriptor}')

    def kill_while_a_remount_holds_requests(self):
        """Returns the futures of a read of b'late', which kept the mount from coming to rest, and of a call that was held."""
        (self.other / 'file').write_text('late')
        file, pool = open(MOUNT / 'file', 'rb', 0), self.enterContext(concurrent.futures.ThreadPoolExecutor())
        self.addCleanup(lambda: pool.submit(file.close).exception())  # it fails if the mount has ended
        with stopped_stores():
            reading = pool.submit(file.read)
            until(lambda: waiting('read'))
            remounting = pool.submit(remount, code=1)
            while concurrent.futures.wait([held := pool.submit(statistics)], 2).done:
                self.assertFalse(remounting.done())
                time.sleep(0.02)
            os.kill(self.worker(), signal.SIGKILL)
        self.assertIn('has ended', remounting.result(60))
        return reading, held
