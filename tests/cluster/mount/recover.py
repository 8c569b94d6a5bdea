"""The claims of recover.sh."""
import concurrent.futures
import contextlib
import ctypes
import errno
import fcntl
import http.client
import json
import mmap
import os
import pathlib
import shutil
import signal
import socket
import sqlite3
import subprocess
import threading
import unittest

from live_mount import (LOG, MOUNT, PROGRAM, ROOT, USER, LiveMount, cluster, dfs, lock_waits, program_that, program_with_other_libfuse,
                        remount, statistics, stopped_stores, until, waiting)


def status():
    return json.loads(cluster('status', '--json'))


def stat_of(pid):
    try:
        return pathlib.Path(f'/proc/{pid}/stat').read_text().rpartition(')')[2].split()
    except (FileNotFoundError, ProcessLookupError):
        return ['Z']


class Recover(LiveMount):
    def setUp(self):
        with socket.create_server(('127.0.0.1', 0)) as unused:
            self.address = '%s:%d' % unused.getsockname()
        self.options = f'http={self.address}'
        super().setUp()
        self.supervisor = int(stat_of(self.pid)[1])

    def crash(self, how=signal.SIGKILL):
        pid = self.worker()
        os.kill(pid, how)
        until(lambda: self.worker() != pid)

    def fails(self, call, *args, code=errno.EIO):
        with self.assertRaises(OSError) as raised:
            call(*args)
        self.assertEqual(raised.exception.errno, code)

    def synced(self, name, mode='w+b'):
        file = self.open(MOUNT / name, mode)
        file.write(b'synced')
        os.fsync(file)
        return file

    def expect_the_end(self):
        until(lambda: stat_of(self.supervisor)[0] == 'Z')
        self.fails(os.listdir, MOUNT, code=errno.ENOTCONN)
        until(lambda: str(MOUNT) not in [session['what'] for session in status()['sessions']])

    def test_clean_files_directories_and_snapshots_work_again(self):
        MOUNT.chmod(0o755)
        files = [self.synced(name) for name in ('mapped', 'deleted', 'overwritten')] + [self.synced('log', 'a+b')]
        (MOUNT / 'deleted').unlink()
        dfs('snapshot', 'create', self.other, 's')
        old, old_file = self.directory(MOUNT / '.old/s'), self.open(MOUNT / '.old/s/log', 'rb')
        for _ in range(2):
            os.pwrite(files[2].fileno(), b'S', 0)
            os.fdatasync(files[2])
        mapping = self.enterContext(mmap.mmap(files[0].fileno(), 6))
        mapping[:3] = b'SYN'
        listing = self.enterContext(os.scandir(MOUNT))
        (MOUNT / 'a/b/c').mkdir(parents=True)
        new = self.directory(MOUNT / 'a/b/c')
        self.crash()
        (new / 'file').touch()
        self.crash(signal.SIGABRT)
        mapping.flush()
        for file in files:
            file.write(b' on')
            os.fsync(file)
            self.assertEqual(os.pread(file.fileno(), 99, 0).lower(), b'synced on')
        self.assertEqual((self.other / 'mapped').read_text(), 'SYNced on')
        self.assertEqual((len(list(listing)), len(os.listdir(old)), old_file.read()), (4, 3, b'synced'))
        self.assertIn('file', dfs('ls', MOUNT / 'a/b/c', **USER))
        self.assertEqual(statistics()['client']['recoveries'], 2)
        self.assertIn(f'{MOUNT}  crash recoveries: 2', cluster('status'))
        with contextlib.closing(http.client.HTTPConnection(self.address)) as pages:
            pages.request('GET', '/metrics', headers={'Authorization': f'Bearer {os.environ["TOKEN"]}'})
            self.assertIn(b'dfs_mount_recoveries_total 2', pages.getresponse().read())

    def test_what_the_kernel_has_cached_does_not_go_stale(self):
        texts = 'equals', 'cut', 'longer than before'
        files = [self.synced(text) for text in texts]
        for text in texts:
            self.synced(f'closed {text}').close()
            self.assertEqual(((MOUNT / text).read_text(), (MOUNT / f'closed {text}').read_text()), ('synced', 'synced'))
        self.assertFalse((MOUNT / 'new').exists())
        self.crash()
        (self.other / 'new').touch()
        self.assertTrue((MOUNT / 'new').exists())
        for text, file in zip(texts, files):
            for name in text, f'closed {text}':
                (self.other / name).write_text(text)
            self.assertEqual((os.pread(file.fileno(), 99, 0), (MOUNT / f'closed {text}').read_text()), (text.encode(), text))

    def test_unsynced_writes_survive(self):
        file, closed = self.synced('open'), self.synced('closed')
        unnamed = self.open(os.open(MOUNT, os.O_TMPFILE | os.O_RDWR))
        data = os.urandom(3 << 20)
        descriptors = int(self.directory('/proc/self/fd').name)
        for one in file, closed, unnamed:
            os.pwrite(one.fileno(), b'early', 6)
        closed.close()
        with stopped_stores():
            self.crash()
            self.crash()
        for number in range(20):
            (MOUNT / f'new{number}').write_bytes(data[:number * 150_000])
        os.utime(MOUNT / 'new1', (1, 1))
        file.write(b'EARLY')
        self.crash()
        os.link(str(unnamed.fileno()), MOUNT / 'linked', src_dir_fd=descriptors)
        for top in self.other, MOUNT:
            found = [(top / name).read_bytes() for name in ('open', 'closed', 'linked')]
            self.assertEqual(found, [b'syncedEARLY', b'syncedearly', bytes(6) + b'early'])
            for number in range(20):
                self.assertTrue((top / f'new{number}').read_bytes() == data[:number * 150_000], number)
            self.assertEqual((top / 'new1').stat().st_mtime, 1)
        os.fsync(file)
        dfs('sync', MOUNT)

    def test_the_trash_gets_unsynced_writes(self):
        self.synced('first').close()
        (MOUNT / 'removed').write_text('unsynced')
        os.unlink(MOUNT / 'removed')
        self.crash()
        dfs('sync', MOUNT)
        dfs('trash', 'restore', self.other / 'removed')
        self.assertEqual((self.other / 'removed').read_text(), 'unsynced')

    def test_the_journal_stays_within_its_memory_and_returns_it(self):
        def journal_bytes():
            descriptors = pathlib.Path(f'/proc/{self.supervisor}/fd').iterdir()
            return max(fd.stat().st_blocks * 512 for fd in descriptors if 'dfs-journal' in os.readlink(fd))
        file, most = self.open(MOUNT / 'large'), 0
        for_requests = journal_bytes()
        self.assertLess(for_requests, 2 << 20)
        for _ in range(300):
            file.write(bytes(700_000))
            most = max(most, journal_bytes())
        self.assertLessEqual(most, 68 << 20)  # a quarter of the default, and the writes that find it full
        self.assertGreater(most, for_requests)
        until(lambda: journal_bytes() == for_requests)

    def lose_a_lock(self, file):
        fcntl.lockf(file, fcntl.LOCK_EX)
        dfs('locks', '--break', self.other / pathlib.Path(file.name).name, '--yes')

    def test_locks_stay_with_their_holders(self):
        unlocked, *files = (self.synced(name) for name in ('unlocked', 'lockf', 'flock'))
        for how in fcntl.LOCK_EX, fcntl.LOCK_UN:
            fcntl.lockf(unlocked, how)
        fcntl.lockf(files[0], fcntl.LOCK_EX)
        fcntl.flock(files[1], fcntl.LOCK_EX)
        pid_file = self.open(MOUNT / 'pid')
        fcntl.flock(pid_file, fcntl.LOCK_EX)
        waiter = subprocess.Popen(['flock', self.other / 'pid', 'true'])
        self.crash()
        pid_file.write(b'kept')
        self.crash()
        fcntl.lockf(self.open(self.other / 'unlocked'), fcntl.LOCK_EX | fcntl.LOCK_NB)
        for lock, file in zip((fcntl.lockf, fcntl.flock), files):
            theirs = self.open(self.other / lock.__name__, 'r+b')
            file.write(b' on')
            self.fails(lock, theirs, fcntl.LOCK_SH | fcntl.LOCK_NB, code=errno.EAGAIN)
            lock(file, fcntl.LOCK_UN)
            lock(theirs, fcntl.LOCK_EX | fcntl.LOCK_NB)
            self.assertEqual(theirs.read(), b'synced on')
        self.assertIsNone(waiter.poll())
        pid_file.close()
        self.assertEqual((waiter.wait(60), (self.other / 'pid').read_text()), (0, 'kept'))

    def test_a_database_in_wal_mode_goes_on(self):
        database = self.enterContext(contextlib.closing(sqlite3.connect(MOUNT / 'db', isolation_level=None)))
        database.executescript('PRAGMA journal_mode=WAL; CREATE TABLE t(n); INSERT INTO t VALUES (1)')
        self.crash()
        database.execute('INSERT INTO t VALUES (2)')
        self.assertEqual(database.execute('SELECT n FROM t').fetchall(), [(1,), (2,)])

    def test_thousands_of_locked_ranges_and_their_mapping_survive(self):
        file = self.synced('records')
        for byte in range(0, 6000, 2):
            fcntl.lockf(file, fcntl.LOCK_EX, 1, byte)
        with mmap.mmap(file.fileno(), 6) as mapping:
            mapping[:4] = b'kept'
            self.crash()
            theirs = self.open(self.other / 'records', 'r+b')
            for byte in 0, 3000, 5998:
                self.fails(lambda: fcntl.lockf(theirs, fcntl.LOCK_SH | fcntl.LOCK_NB, 1, byte), code=errno.EAGAIN)
                fcntl.lockf(theirs, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, byte + 1)
            mapping.flush()
        self.assertEqual(theirs.read(), b'kepted')

    def test_a_wait_for_a_wider_read_lock_is_repeated(self):
        file, theirs = self.synced('records'), self.open(self.other / 'records', 'r+b')
        fcntl.lockf(file, fcntl.LOCK_EX, 1, 0)
        fcntl.lockf(theirs, fcntl.LOCK_EX, 1, 1)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            widening = pool.submit(fcntl.lockf, file, fcntl.LOCK_SH, 2, 0)
            until(lambda: lock_waits() == 1)
            self.crash()
            theirs.close()
        widening.result()
        self.assertEqual(os.pread(file.fileno(), 9, 0), b'synced')

    def test_a_lock_that_was_lost_before_stays_lost(self):
        file = self.synced('records')
        self.lose_a_lock(file)
        database = sqlite3.connect(MOUNT / 'db', isolation_level=None)
        database.executescript('CREATE TABLE t(n); BEGIN IMMEDIATE; INSERT INTO t VALUES (1)')
        self.crash()
        with open(self.other / 'records', 'r+b') as theirs:
            fcntl.lockf(theirs, fcntl.LOCK_EX)
        self.fails(file.write, b'x')
        fcntl.lockf(file, fcntl.LOCK_EX)
        file.write(b'x')
        database.execute('COMMIT')
        database.close()
        with contextlib.closing(sqlite3.connect(self.other / 'db', isolation_level=None)) as database:
            self.assertEqual(database.execute('SELECT n FROM t').fetchall(), [(1,)])

    def test_changes_that_have_returned_are_in_force_at_once(self):
        (MOUNT / 'tree').mkdir()
        names = [f'tree/{number}' for number in range(60)]
        for name in names:
            (MOUNT / name).touch(0o644)
        dfs('sync', MOUNT)
        for name in names[:30]:
            (MOUNT / name).unlink()
        for name in names[30:]:
            (MOUNT / name).chmod(0o600)
        os.kill(self.pid, signal.SIGKILL)
        self.assertEqual({(self.other / name).stat().st_mode & 0o777 for name in names[30:]}, {0o600})
        for name in reversed(names[:30]):
            self.open(self.other / name, 'xb')
        dfs('sync', MOUNT)
        self.assertEqual(len(os.listdir(MOUNT / 'tree')), 60)

    def test_reads_and_lock_waits_are_repeated_and_an_append_fails_but_happens_once(self):
        (self.other / 'file').write_text('late')
        holder = self.open(self.other / 'lock')
        fcntl.flock(holder, fcntl.LOCK_EX)
        waiter, killed = (subprocess.Popen(['flock', MOUNT / 'lock', 'true']) for _ in range(2))
        file, log = self.open(MOUNT / 'file', 'rb'), self.synced('log', 'ab')
        with concurrent.futures.ThreadPoolExecutor() as pool, stopped_stores():
            reading, appending = pool.submit(file.read), pool.submit(os.pwritev, log.fileno(), [b'once'], 0, os.RWF_SYNC)
            until(lambda: (lock_waits(), waiting('read'), waiting('write')) == (2, 1, 1))
            self.crash()
            self.crash()
            self.fails(appending.result)
            killed.kill()
            killed.wait(60)
        holder.close()
        self.assertEqual((reading.result(), waiter.wait(60), (self.other / 'log').read_text()), (b'late', 0, 'syncedonce'))
        self.fails(log.write, b'once')  # After a split write a program would repeat its rest, unaware of the error.
        self.fails(os.fsync, log)
        log.write(b'more')

    def test_a_write_back_in_progress_is_repeated(self):
        stored = {f'mapped-{size}': os.urandom(size) for size in (4096, 4 << 20)}
        files = []
        for name, contents in stored.items():
            (self.other / name).write_bytes(bytes(len(contents)))
            files.append(self.open(MOUNT / name, 'r+b'))
            self.enterContext(mmap.mmap(files[-1].fileno(), 0))[:] = contents
        with concurrent.futures.ThreadPoolExecutor() as pool, stopped_stores():
            syncs = pool.map(os.fsync, files)
            until(lambda: waiting('write') >= 5)
            self.crash()
            self.crash()
        list(syncs)
        self.assertTrue({name: (self.other / name).read_bytes() for name in stored} == stored)

    def test_dirty_pages_under_a_lost_lock_are_lost_writes(self):
        self.synced('good').close()
        file, other = self.synced('mapped'), self.open(MOUNT / 'mapped', 'rb')
        with mmap.mmap(file.fileno(), 6) as mapping:
            self.lose_a_lock(file)
            other.read()
            mapping[:4] = b'lost'
            self.crash()
        self.fails(file.close)
        self.fails(other.close)
        self.fails(os.rename, MOUNT / 'mapped', MOUNT / 'good')
        self.assertEqual((self.other / 'mapped').read_text(), 'synced')

    def test_a_mapping_that_lost_its_lock_cannot_store_through_a_newer_one(self):
        old = self.synced('mapped')
        self.lose_a_lock(old)
        with self.assertRaises(OSError) as raised, old, mmap.mmap(old.fileno(), 6) as old_mapping:
            self.crash()
            (self.other / 'mapped').write_text('theirs')
            with open(MOUNT / 'mapped', 'r+b') as new, mmap.mmap(new.fileno(), 6) as new_mapping:
                seen = new_mapping[:]
                with open('/proc/self/mem', 'r+b', 0) as memory:  # an error, where a plain store could get SIGBUS
                    os.pwrite(memory.fileno(), b'stale', ctypes.addressof(ctypes.c_char.from_buffer(old_mapping)))
        self.assertEqual((seen, (self.other / 'mapped').read_text()), (b'theirs', 'theirs'))
        self.assertEqual(raised.exception.errno, errno.EIO)

    def test_a_thread_that_outlives_the_crash_holds_up_nobody(self):
        (self.other / 'empty').touch()
        (self.other / 'file').write_text('late')
        file, locked = (self.open(MOUNT / 'file', mode) for mode in ('rb', 'r+b'))
        self.lose_a_lock(locked)  # so that a successor invalidates the page that is being read
        with concurrent.futures.ThreadPoolExecutor() as pool, stopped_stores():
            reading = pool.submit(file.read)
            until(lambda: waiting('read'))
            self.crash()
            stuck = self.worker()
            until(lambda: any(stat_of(thread)[0] == 'D' for thread in os.listdir(f'/proc/{stuck}/task')))
            self.crash()
            self.assertEqual(pool.submit((MOUNT / 'empty').read_text).result(60), '')
        self.assertEqual(reading.result(), b'late')
        until(lambda: not os.path.exists(f'/proc/{stuck}'))
        self.fails(locked.close)

    def test_an_unmount_before_the_recovery_saves_the_writes(self):
        os.kill(self.supervisor, signal.SIGSTOP)
        (MOUNT / 'file').write_text('unsynced')
        os.kill(self.pid, signal.SIGKILL)
        threading.Timer(0.3, os.kill, (self.supervisor, signal.SIGCONT)).start()
        until(lambda: stat_of(self.pid)[0] == 'Z')
        dfs('umount', MOUNT)
        self.assertEqual((self.other / 'file').read_text(), 'unsynced')

    def test_a_crash_during_a_remount_returns_to_the_previous_program(self):
        newer = shutil.copy(PROGRAM, ROOT / 'bin/newer')
        remount('--program', newer)
        os.unlink(newer)
        file = self.open(MOUNT / 'file')
        for step in {'in_trial': 'kill -9 $PPID'}, {'at_takeover': 'kill -9 $$'}, {'at_takeover': 'exit 1'}:
            file.write(b'x')
            self.assertIn('has ended', remount(program_that(**step), code=1))
            self.assertEqual(os.listdir(MOUNT), ['file'])
            self.assertEqual(os.readlink(f'/proc/{self.worker()}/exe'), f'{newer} (deleted)')
        file.write(b'y')
        file.close()
        os.kill(self.supervisor, signal.SIGTERM)
        until(lambda: stat_of(self.supervisor)[0] == 'Z')
        self.assertEqual((os.listdir(MOUNT), (self.other / 'file').read_text()), ([], 'xxxy'))

    def test_it_recovers_after_an_upgrade_has_removed_its_libraries(self):
        file = self.synced('file')
        old, library = program_with_other_libfuse()
        remount('--program', old)
        shutil.rmtree(library.parent)
        for _ in range(2):
            self.crash()
            self.assertEqual(os.pread(file.fileno(), 99, 0), (self.other / 'file').read_bytes())
        remount()
        self.crash()
        self.assertNotIn(str(library), self.libraries())

    def test_requests_that_a_remount_holds_are_answered_after_a_crash(self):
        reading, held = self.kill_while_a_remount_holds_requests()
        self.assertEqual((reading.result(60), held.result(60)['client']['recoveries']), (b'late', 1))

    def test_the_fourth_crash_in_a_minute_ends_the_mount(self):
        for _ in range(3):
            self.crash()
        os.kill(self.worker(), signal.SIGKILL)
        self.expect_the_end()
        self.assertIn('after 4 crashes', LOG.read_text())

    def test_damaged_records_end_the_mount(self):
        os.kill(self.pid, signal.SIGSTOP)
        table, = (fd for fd in pathlib.Path(f'/proc/{self.pid}/fd').iterdir() if 'dfs-recovery' in os.readlink(fd))
        self.open(table, 'r+b').write(b'damage' * 99)
        os.kill(self.pid, signal.SIGKILL)
        self.expect_the_end()

    def test_without_its_supervisor_it_is_an_ordinary_mount(self):
        os.kill(self.supervisor, signal.SIGKILL)
        until(lambda: 'no longer recovers' in LOG.read_text())
        remount()
        self.synced('file').close()
        os.kill(self.pid, signal.SIGKILL)
        until(lambda: str(MOUNT) not in [session['what'] for session in status()['sessions']])
        self.expect_the_end()


if __name__ == '__main__':
    unittest.main()
