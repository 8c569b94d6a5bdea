"""The claims of remount.sh."""
import concurrent.futures
import errno
import fcntl
import json
import mmap
import os
import shutil
import signal
import struct
import subprocess
import sys
import unittest

from live_mount import (DFS, MOUNT, PROGRAM, ROOT, USER, LiveMount, cluster, dfs, lock_waits, program_that, program_with_other_libfuse,
                        remount, stopped_stores, until, waiting)

RAISE_FORMAT = '''python3 -c 'import os
state = int(os.environ["DFS_REMOUNT_STATE"])
segments = int.from_bytes(os.pread(state, 4, 0), "little") + 1
os.pwrite(state, b"\\xff", (segments // 2 + 2) * 8)' '''

FUSE_HANDLE_KILLPRIV, FUSE_POSIX_ACL = 1 << 19, 1 << 20

# Locks bytes 0 to 9 for writing, and waits to lock the whole file for reading. A line of input interrupts that, or is a further
# call in another thread. It prints the calls that end.
LOCKER = '''import fcntl, os, signal, sys, threading
file = open(sys.argv[1], "r+")
def lock(line):
    kind, length, start = line.split()
    try:
        fcntl.lockf(file, getattr(fcntl, "LOCK_" + kind), int(length), int(start))
        os.write(1, line.encode())
    except KeyboardInterrupt:
        os.write(1, b"interrupted\\n")
def obey():
    for line in sys.stdin:
        if line == "interrupt\\n":
            signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
        else:
            threading.Thread(target=lock, args=[line]).start()
signal.signal(signal.SIGUSR1, signal.default_int_handler)
fcntl.lockf(file, fcntl.LOCK_EX, 10, 0)
threading.Thread(target=obey).start()
lock("SH 0 0\\n")
'''


class Remount(LiveMount):
    def descriptors(self):
        os.statvfs(MOUNT)  # answered only after the inherited descriptors are closed
        return len(os.listdir(f'/proc/{self.pid}/fd'))

    def test_the_process_runs_the_new_file_and_leaks_no_descriptor(self):
        newer = shutil.copy(PROGRAM, ROOT / 'bin/newer')
        self.assertIn('runs version', remount('--program', newer))
        self.assertEqual(os.readlink(f'/proc/{self.pid}/exe'), str(newer))
        before = self.descriptors()
        for _ in range(12):
            remount()
        self.assertLess(self.descriptors(), before + 12)
        self.assertEqual(json.loads(dfs('upgrade', 'status', '--json', '--root', ROOT / 'c'))['olderMounts'], [])
        (MOUNT / 'file').write_text('saved')
        os.kill(self.pid, signal.SIGTERM)
        until(lambda: not os.path.exists(f'/proc/{self.pid}/exe'))
        self.assertEqual((os.listdir(MOUNT), (self.other / 'file').read_text()), ([], 'saved'))

    def test_open_deleted_and_mapped_files_survive(self):
        files = [self.open(MOUNT / name) for name in ('open', 'deleted', 'deleted elsewhere', 'mapped')] + [self.open(MOUNT / 'log', 'a+b')]
        for file in files:
            file.write(b'before ')
        (MOUNT / 'deleted').unlink()
        mapping = self.enterContext(mmap.mmap(files[3].fileno(), 7))
        mapping[:3] = b'BEF'
        remount()
        (self.other / 'deleted elsewhere').unlink()
        remount()
        mapping[3:6] = b'ORE'
        mapping.flush()
        for file in files:
            file.write(b'after')
            os.fsync(file)
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            self.assertEqual(os.pread(file.fileno(), 99, 0).lower(), b'before after')
        self.assertEqual((self.other / 'mapped').read_text(), 'BEFORE after')

    def test_what_the_kernel_has_cached_does_not_go_stale(self):
        (self.other / 'file').write_text('old contents')
        file = self.open(MOUNT / 'file', 'rb')
        for text in 'new contents', 'short', 'longer than before':
            os.pread(file.fileno(), 99, 0)
            self.assertFalse((MOUNT / text).exists())
            remount()
            (self.other / 'file').write_text(text)
            (self.other / text).touch()
            self.assertEqual((os.pread(file.fileno(), 99, 0), (MOUNT / text).exists()), (text.encode(), True))

    def test_directories_listings_and_snapshots_survive(self):
        (MOUNT / 'a/b').mkdir(parents=True)
        names = [f'{n:0200}' for n in range(300)]
        for name in names:
            (MOUNT / 'a/b' / name).touch()
        (MOUNT / 'a/file').write_text('then')
        dfs('snapshot', 'create', self.other, 's')
        (MOUNT / 'a/file').write_text('now')
        old, old_file = self.directory(MOUNT / '.old/s/a'), self.open(MOUNT / '.old/s/a/file', 'rb')
        listing = self.enterContext(os.scandir(MOUNT / 'a/b'))
        first = next(listing)
        (self.other / 'a/b').rename(self.other / 'moved')
        moved = self.directory(MOUNT / 'moved')
        self.other.rename(self.other.with_name('renamed'))
        remount()
        self.assertEqual(sorted(entry.name for entry in [first, *listing]), names)
        self.assertEqual((sorted(os.listdir(old)), old_file.read(), os.listdir(MOUNT / '.old')), (['b', 'file'], b'then', ['s']))
        (MOUNT / 'moved' / names[0]).rename(MOUNT / 'a/first')
        self.assertEqual(os.readlink(moved), str(MOUNT / 'moved'))

    def test_locks_stay_until_their_files_are_closed(self):
        for lock in fcntl.lockf, fcntl.flock:
            mine, theirs = self.open(MOUNT / lock.__name__), self.open(self.other / lock.__name__)
            for how in [fcntl.LOCK_UN, fcntl.LOCK_EX] * 10:  # enough for a delegation
                lock(mine, how)
            remount()
            mine.write(b'attached again')
            self.assertRaises(BlockingIOError, lock, theirs, fcntl.LOCK_SH | fcntl.LOCK_NB)
            mine.close()
            lock(theirs, fcntl.LOCK_EX)

    def test_lock_waits_go_on_and_can_be_interrupted(self):
        holder = self.open(self.other / 'file')
        fcntl.flock(holder, fcntl.LOCK_EX)
        waiter, killed = (subprocess.Popen(['flock', MOUNT / 'file', 'true']) for _ in range(2))
        until(lambda: lock_waits() == 2)
        remount()
        remount()
        killed.kill()
        killed.wait(60)
        self.assertIsNone(waiter.poll())
        holder.close()
        self.assertEqual(waiter.wait(60), 0)

    def wait_to_downgrade(self):
        """Returns a LOCKER, and the file through which the other mount blocks it."""
        theirs = self.open(self.other / 'records')
        fcntl.lockf(theirs, fcntl.LOCK_EX, 10, 50)
        locker = self.enterContext(subprocess.Popen([sys.executable, '-c', LOCKER, MOUNT / 'records'], stdin=subprocess.PIPE,
                                                    stdout=subprocess.PIPE, bufsize=0))
        self.addCleanup(locker.kill)
        until(lambda: self.held(theirs) == 'ww' and any(one['waiting'] for one in json.loads(cluster('locks', '--json'))['locks']))
        return locker, theirs

    def held(self, file):
        """How others have locked bytes 0 and 5: w, r or -."""
        def of(byte):
            asked = struct.pack('hhqqi4x', fcntl.F_WRLCK, os.SEEK_SET, byte, 1, 0)
            return {fcntl.F_WRLCK: 'w', fcntl.F_RDLCK: 'r', fcntl.F_UNLCK: '-'}[fcntl.fcntl(file, fcntl.F_GETLK, asked)[0]]
        return of(0) + of(5)

    def test_a_wait_to_downgrade_goes_on_and_keeps_the_write_lock_meanwhile(self):
        locker, theirs = self.wait_to_downgrade()
        remount()
        remount()
        self.assertIn('cannot be started', remount(program_that('rm $0'), code=1))
        self.assertEqual(self.held(theirs), 'ww')
        fcntl.lockf(theirs, fcntl.LOCK_UN)
        until(lambda: self.held(theirs) == 'rr')
        self.assertEqual(locker.stdout.readline(), b'SH 0 0\n')

    def test_an_interrupted_wait_to_downgrade_leaves_the_write_lock(self):
        locker, theirs = self.wait_to_downgrade()
        remount()
        locker.stdin.write(b'interrupt\n')
        self.assertEqual(locker.stdout.readline(), b'interrupted\n')
        remount()
        (MOUNT / 'attached').mkdir()
        self.assertEqual(self.held(theirs), 'ww')

    def test_other_threads_wait_and_lock_beside_a_wait_to_downgrade(self):
        locker, theirs = self.wait_to_downgrade()
        locker.stdin.write(b'EX 60 0\n')
        until(lambda: lock_waits() == 2)
        locker.stdin.write(b'SH 5 0\n')
        self.assertEqual(locker.stdout.readline(), b'SH 5 0\n')
        for _ in range(2):
            remount()
            (MOUNT / 'records').stat()
            self.assertEqual((self.held(theirs), lock_waits()), ('rw', 2))
        theirs.close()
        self.assertEqual({locker.stdout.readline() for _ in range(2)}, {b'SH 0 0\n', b'EX 60 0\n'})

    def test_a_wait_to_downgrade_goes_on_after_a_failover(self):
        locker, theirs = self.wait_to_downgrade()
        leader, = (one['id'] for one in json.loads(cluster('status', '--json'))['nameservers'] if one['leading'])
        cluster('dev', 'kill', leader)
        cluster('dev', 'start', leader)
        until(lambda: self.held(theirs) == 'rr')  # for all that the mount knows, it was granted
        remount()
        theirs.close()
        self.assertEqual(locker.stdout.readline(), b'SH 0 0\n')

    def test_it_moves_between_versions_of_libfuse(self):
        file = self.open(MOUNT / 'file')
        other, library = program_with_other_libfuse(f'-DFLAGS={FUSE_HANDLE_KILLPRIV}')  # as 3.14 and 3.17 differ
        for program in other, other, PROGRAM:
            file.write(b'x')
            remount('--program', program)
            self.assertEqual(str(library) in self.libraries(), program == other)
        self.assertEqual((self.other / 'file').read_text(), 'xxx')

    def test_the_trial_refuses_a_libfuse_that_cannot_take_over(self):
        for define, why in (f'-DFLAGS={FUSE_POSIX_ACL}', 'other FUSE settings'), ('-DLACKS_MAX_READ', 'not known to FUSE'):
            other, _ = program_with_other_libfuse(define)
            self.assertIn(why, remount(program_that(at_takeover='kill -9 $$', program=other), code=1))
            self.assertEqual(os.listdir(MOUNT), [])

    def test_the_way_back_needs_neither_the_old_program_nor_its_libraries(self):
        file = self.open(MOUNT / 'file')
        old, library = program_with_other_libfuse()
        remount('--program', old)
        shutil.rmtree(library.parent)
        for _ in range(2):
            self.assertIn('version 255', remount(program_that(at_takeover=RAISE_FORMAT), code=1))
            file.write(b'x')
        remount()
        self.assertNotIn(str(library), self.libraries())
        self.assertEqual((self.other / 'file').read_text(), 'xx')

    def test_the_command_of_a_user_goes_on(self):
        MOUNT.chmod(0o777)
        (MOUNT / 'file').write_bytes(b'x' * 3_000_000)
        with subprocess.Popen([DFS, 'cat', MOUNT / 'file'], stdout=subprocess.PIPE, **USER) as reader:
            reader.stdout.read(1)
            remount()
            self.assertEqual((len(reader.stdout.read()), reader.wait()), (2_999_999, 0))
        self.assertIn('file', dfs('ls', MOUNT, **USER))

    def test_a_refusal_says_why_and_changes_nothing(self):
        file = self.open(MOUNT / 'file')
        file.write(b'kept')
        self.assertIn('only root', remount(code=5, **USER))
        self.assertIn('no DFS', dfs('remount', ROOT, code=4))
        self.assertIn('--all', dfs('remount', code=2))
        self.assertIn('No such file', remount('--program=/missing', code=1))
        self.assertIn('stored on DFS', remount('--program', MOUNT / 'file', code=1))
        self.assertIn('no dfs-mount', remount('--program=/bin/true', code=1))
        self.assertIn('no dfs-mount', remount(program_that('kill -9 $$'), code=1))
        self.assertIn('cannot be started', remount(program_that('rm $0'), code=1))
        self.assertIn('version 255', remount(program_that(at_takeover=RAISE_FORMAT), code=1))
        (MOUNT / 'lib').exists()
        self.assertIn('this very mount', remount(program_that(f'export LD_LIBRARY_PATH={MOUNT}/lib'), code=1))
        file.write(b' on')
        remount()
        self.assertEqual((self.other / 'file').read_text(), 'kept on')

    def test_it_is_refused_while_a_call_waits_for_servers(self):
        (self.other / 'file').write_text('late')
        file = self.open(MOUNT / 'file', 'rb')
        with concurrent.futures.ThreadPoolExecutor() as pool, stopped_stores():
            reading = pool.submit(file.read)
            until(lambda: waiting('read'))
            self.assertIn('does not come to rest', remount(code=1))
            self.assertEqual(os.listdir(MOUNT), ['file'])
        self.assertEqual(reading.result(), b'late')

    def test_a_kill_before_it_is_at_rest_leaves_nobody_waiting(self):
        for call in self.kill_while_a_remount_holds_requests():
            self.assertIsInstance(call.exception(60), OSError)

    def test_a_kill_at_the_takeover_loses_no_write_and_leaves_nobody_waiting(self):
        holder = self.open(self.other / 'lock')
        fcntl.flock(holder, fcntl.LOCK_EX)
        waiter = subprocess.Popen(['flock', MOUNT / 'lock', 'true'], stderr=subprocess.DEVNULL)
        until(lock_waits)
        (MOUNT / 'file').write_text('not synced')
        self.assertIn('has ended', remount(program_that(at_takeover='kill -9 $$'), code=1))
        self.assertNotEqual(waiter.wait(60), 0)
        with self.assertRaises(OSError) as raised:
            os.listdir(MOUNT)
        self.assertEqual(raised.exception.errno, errno.ENOTCONN)
        self.assertEqual((self.other / 'file').read_text(), 'not synced')


if __name__ == '__main__':
    unittest.main()
