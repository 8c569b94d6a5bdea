#!/usr/bin/env python3
"""coherence.py MOUNT1 MOUNT2 ROUNDS [CHECK...]: what one mount writes the other must read next.

Each check states its claim in its name. Descriptors stay open over rounds where that is the harder case.
Each runs in its own process, so that one that fails or hangs hides no other.
"""
import contextlib
import fcntl
import mmap
import multiprocessing
import os
import random
import signal
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

one, two, rounds = sys.argv[1], sys.argv[2], int(sys.argv[3])
rng = random.Random(7)
CHECK_SECONDS = max(300, rounds // 3)


def both(name):
    return os.path.join(one, name), os.path.join(two, name)


def contents_through_open_descriptors():
    a, b = both('open')
    fa = os.open(a, os.O_CREAT | os.O_RDWR)
    fb = os.open(b, os.O_RDWR)
    for i in range(rounds):
        writer, reader = (fa, fb) if i % 2 else (fb, fa)
        at = rng.randrange(0, 3) * 4096 + rng.randrange(0, 100)
        data = (b'%08d' % i) * rng.randrange(1, 400)
        os.pwrite(writer, data, at)
        seen = os.pread(reader, len(data), at)
        assert seen == data, f'round {i}: read {seen[:16]!r}, written {data[:16]!r}'
    os.close(fa)
    os.close(fb)


def a_page_beside_one_that_is_being_read_is_dropped_too():
    # A READ under way has its own pages locked, and no others.
    a, b = both('neighbours')
    fb = os.open(b, os.O_RDWR | os.O_CREAT)
    os.pwrite(fb, bytes(65536), 0)
    fa = os.open(a, os.O_RDONLY)
    os.posix_fadvise(fa, 0, 0, os.POSIX_FADV_RANDOM)
    for i in range(rounds):
        os.pread(fa, 8, 0)
        data = b'%08d' % i
        os.pwrite(fb, data, 0)
        os.posix_fadvise(fa, 32768, 4096, os.POSIX_FADV_WILLNEED)
        seen = os.pread(fa, 8, 0)
        assert seen == data, f'round {i}: read {seen}'
    os.close(fa)
    os.close(fb)


def a_read_during_a_local_write_sees_an_earlier_remote_write():
    a, b = both('overtaken')
    fb = os.open(b, os.O_RDWR | os.O_CREAT)
    os.pwrite(fb, bytes(16384), 0)
    for i in range(rounds // 10):
        fa = os.open(a, os.O_RDWR)
        os.pread(fa, 8, 0)
        data = b'%08d' % i
        os.pwrite(fb, data, 0)
        os.ftruncate(fb, rng.choice([12288, 16384]))
        writer = threading.Thread(target=os.pwrite, args=(fa, bytes(4096), 4096))
        writer.start()
        time.sleep(0.001)  # the write now waits for the lease
        seen = os.pread(fa, 8, 0)
        writer.join()
        os.close(fa)
        assert seen == data, f'round {i}: read {seen}'
    os.close(fb)


def another_thread_sees_a_remote_resize_after_a_local_write():
    a, b = both('handed-over')
    fb = os.open(b, os.O_RDWR | os.O_CREAT)
    for i in range(rounds // 20):
        os.ftruncate(fb, 16384)
        fa = os.open(a, os.O_RDWR)
        os.pread(fa, 16384, 0)
        if i % 2:
            os.close(fa)
            fa = os.open(a, os.O_RDWR)
        data, size = b'%08d' % i, rng.choice([9000, 30000])
        os.pwrite(fb, data, 0)
        os.ftruncate(fb, size)
        writer = threading.Thread(target=os.pwrite, args=(fa, b'own', 4096))
        writer.start()
        writer.join()
        if rng.random() < 0.5:
            assert os.lseek(fa, 0, os.SEEK_END) == size, f'round {i}'
        seen = os.pread(fa, 40000, 0)
        os.close(fa)
        assert (seen[:8], len(seen)) == (data, size), f'round {i}: read {seen[:8]}, {len(seen)} bytes'
    os.close(fb)


def a_read_during_a_remote_truncation_returns_no_zeros():
    a, b = both('shrinking')
    size = 8 << 20
    fb = os.open(b, os.O_RDWR | os.O_CREAT)
    for i in range(rounds // 50):
        os.pwrite(fb, b'x' * size, 0)
        fa = os.open(a, os.O_RDONLY)
        cutter = threading.Timer(rng.random() / 500, os.ftruncate, (fb, rng.randrange(size // 2, size)))
        cutter.start()
        zeros = os.pread(fa, size, 0).count(0)
        cutter.join()
        os.close(fa)
        assert zeros == 0, f'round {i}: {zeros} zeros'
    os.close(fb)


def a_read_during_a_local_truncation_returns_no_zeros():
    a, _ = both('shrinking-here')
    size = 1 << 20
    fd = os.open(a, os.O_RDWR | os.O_CREAT)
    os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_RANDOM)

    def zeros_in(pages):
        return sum(os.pread(fd, 4096, page * 4096).count(0) for page in pages)

    for i in range(rounds // 10):
        os.pwrite(fd, b'x' * size, 0)
        os.fsync(fd)
        os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
        with ThreadPoolExecutor(4) as pool:
            zeros = pool.map(zeros_in, [range(first, 200, 4) for first in range(1, 5)])
            os.ftruncate(fd, 4096)
            assert sum(zeros) == 0, f'round {i}'
    os.close(fd)


def contents_and_sizes_by_name():
    a, b = both('named')
    for i in range(rounds):
        w, r = (a, b) if rng.random() < 0.5 else (b, a)
        data = bytes([i % 256]) * rng.randrange(0, 20000)
        with open(w, 'wb') as f:
            f.write(data)
        assert os.stat(r).st_size == len(data), f'round {i}: size {os.stat(r).st_size}, written {len(data)}'
        with open(r, 'rb') as f:
            assert f.read() == data, f'round {i}'


def truncation_is_seen_at_once():
    a, b = both('cut')
    fa = os.open(a, os.O_CREAT | os.O_RDWR)
    fb = os.open(b, os.O_RDWR)
    for i in range(rounds // 4):
        os.pwrite(fa, b'y' * 10000, 0)
        size = rng.randrange(0, 10000)
        os.ftruncate(fb, size)
        assert os.fstat(fa).st_size == size
        assert os.pread(fa, 20000, 0) == b'y' * size, f'round {i}'
        os.ftruncate(fa, 10000)
        assert os.pread(fb, 20000, 0) == b'y' * size + b'\0' * (10000 - size), f'round {i}: old bytes came back'
    os.close(fa)
    os.close(fb)


def a_reader_at_the_end_goes_on_when_the_other_has_appended():
    a, b = both('growing')
    fa = os.open(a, os.O_CREAT | os.O_RDWR | os.O_APPEND)
    fb = os.open(b, os.O_RDWR | os.O_APPEND)
    seen = {fa: 0, fb: 0}
    size = 0
    for i in range(rounds):
        writer, reader = (fa, fb) if rng.random() < 0.6 else (fb, fa)
        data = (b'%08d' % i) * rng.randrange(1, 900)
        os.write(writer, data)
        size += len(data)
        got = os.pread(reader, 1 << 20, seen[reader])
        seen[reader] += len(got)
        assert seen[reader] == size, f'round {i}: the file ends at {seen[reader]}, written up to {size}'
        assert got.endswith(data), f'round {i}'
        own = os.pread(writer, 1 << 20, size - len(data))
        assert own == data, f'round {i}: {len(own)} of {len(data)} bytes of its own'
    os.close(fa)
    os.close(fb)


READER = '''
import os, sys
fd = os.open(sys.argv[1], os.O_RDONLY)
seen = 0
while seen < int(sys.argv[2]):
    size = os.fstat(fd).st_size
    data = os.pread(fd, 9000, max(0, size - 5000))
    assert len(data) >= min(size, 5000), f'{len(data)} bytes before the end at {size}'
    assert data == b'x' * len(data), f'not written, before the end at {size}'
    assert size >= seen, f'the file ends at {size} after {seen}'
    seen = size
'''


def several_readers_on_one_mount_read_up_to_the_size_that_they_were_told():
    a, b = both('watched')
    total = rounds * 1777
    open(a, 'wb').close()
    readers = [subprocess.Popen([sys.executable, '-c', READER, b, str(total)]) for _ in range(2)]
    fd = os.open(a, os.O_WRONLY)
    for i in range(rounds):
        os.write(fd, b'x' * 1777)
    os.close(fd)
    for r in readers:
        assert r.wait() == 0


LOGGER = '''
import os, sys
fd = os.open(sys.argv[1], os.O_RDWR | os.O_APPEND)
for i in range(int(sys.argv[2])):
    os.write(fd, b'y' * 100)
    size = os.fstat(fd).st_size
    assert len(os.pread(fd, 1 << 20, 0)) >= size, f'round {i}: a read ends before {size}'
'''


def who_appends_and_reads_misses_nothing_that_was_there():
    a, b = both('common')
    open(a, 'wb').close()
    count = rounds // 4
    programs = [subprocess.Popen([sys.executable, '-c', LOGGER, path, str(count)]) for path in (a, a, b, b)]
    for p in programs:
        assert p.wait() == 0
    assert open(a, 'rb').read() == b'y' * 400 * count


def an_end_that_was_told_is_there_while_the_writer_waits_for_a_processor():
    a, _ = both('crowded')
    open(a, 'wb').close()
    busy = [subprocess.Popen([sys.executable, '-c', 'while True: pass']) for _ in range(3 * os.cpu_count())]
    try:
        programs = [subprocess.Popen([sys.executable, '-c', LOGGER, a, str(rounds // 4)]) for _ in range(4)]
        for p in programs:
            assert p.wait() == 0
    finally:
        for p in busy:
            p.kill()
            p.wait()


def a_size_reported_during_a_large_write_is_readable():
    # The kernel raises its own size only when write(2) returns.
    a, _ = both('large-write')
    total = 32 << 20

    def follow(fd):
        while not written.is_set():
            size = os.fstat(fd).st_size
            assert size == 0 or os.pread(fd, 1, size - 1) == b'x', f'a read ends before {size}'

    for _ in range(max(2, rounds // 200)):
        fd = os.open(a, os.O_RDWR | os.O_CREAT)
        written = threading.Event()
        with ThreadPoolExecutor(4) as pool:
            readers = [pool.submit(follow, fd) for _ in range(4)]
            try:
                assert os.write(fd, b'x' * total) == total
            finally:
                written.set()
            for reader in readers:
                reader.result()
        os.close(fd)
        os.unlink(a)


def readers_see_remote_growth_while_a_local_write_begins():
    pattern = bytes(range(1, 252)) * 30

    def follow(fd):
        while not written.wait(0.0003):
            size = os.fstat(fd).st_size
            start = max(0, size - 6000)
            assert os.pread(fd, size - start, start) == pattern[start % 251:][:size - start], f'wrong bytes before {size}'

    for flags in (0, os.O_APPEND):
        fds = [os.open(path, os.O_RDWR | os.O_CREAT | flags) for path in both(f'in-turns{flags}')]
        written, end = threading.Event(), 0
        with ThreadPoolExecutor(3) as pool:
            readers = [pool.submit(follow, fds[0]) for _ in range(3)]
            try:
                for _ in range(rounds // 2):
                    end += os.pwrite(rng.choice(fds), pattern[end % 251:][:rng.choice([7, 300, 5000])], end)
                    time.sleep(rng.random() / 2000)
            finally:
                written.set()
            for reader in readers:
                reader.result()
        for fd in fds:
            os.close(fd)


def a_stat_keeps_what_a_mapping_stored_at_a_new_end():
    a, b = both('mapped-end')
    growths = {
        'write': lambda fd, size: os.write(fd, bytes(size)),
        'fallocate': lambda fd, size: os.posix_fallocate(fd, 0, size),
        'truncate': os.ftruncate,
    }
    for name, grow in growths.items():
        for size in (4097, 5000, 8192):
            fd = os.open(a, os.O_RDWR | os.O_CREAT)
            grow(fd, size)
            with mmap.mmap(fd, size) as mapping, ThreadPoolExecutor(1) as other_thread:
                mapping[-1:] = b'Z'
                assert other_thread.submit(os.fstat, fd).result().st_size == size
                mapping.flush()
            os.close(fd)
            with open(b, 'rb') as f:
                assert f.read() == bytes(size - 1) + b'Z', f'after {name} to {size}'
            os.unlink(a)


def names_are_seen_at_once():
    for i in range(rounds):
        here, there = (one, two) if i % 2 else (two, one)
        name = f'n{i}'
        assert not os.path.exists(os.path.join(there, name))
        with open(os.path.join(here, name), 'w') as f:
            f.write(name)
        assert open(os.path.join(there, name)).read() == name
        os.rename(os.path.join(there, name), os.path.join(there, name + 'x'))
        assert not os.path.exists(os.path.join(here, name))
        assert name + 'x' in os.listdir(here)
        os.unlink(os.path.join(here, name + 'x'))
        assert name + 'x' not in os.listdir(there)
        if i % 10 == 0:
            os.mkdir(os.path.join(here, name + 'd'))
            os.rmdir(os.path.join(there, name + 'd'))
            assert not os.path.exists(os.path.join(here, name + 'd'))


APPENDER = '''
import os, sys
fd = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND | os.O_CREAT)
for i in range(int(sys.argv[3])):
    record = (sys.argv[2] + '%06d' % i).ljust(63, '.').encode() + b'\\n'
    assert os.write(fd, record) == 64
'''


def appends_from_both_are_all_there():
    a, b = both('log')
    count = rounds // 2
    programs = [subprocess.Popen([sys.executable, '-c', APPENDER, path, tag, str(count)])
                for path, tag in ((a, 'a'), (b, 'b'), (a, 'c'))]
    for p in programs:
        assert p.wait() == 0
    for path in (a, b):
        with open(path, 'rb') as f:
            lines = f.read().split(b'\n')
        assert lines.pop() == b''
        assert len(lines) == 3 * count, f'{len(lines)} records of {3 * count}'
        for tag in b'abc':
            mine = [int(l[1:7]) for l in lines if l[0] == tag]
            assert mine == list(range(count)), f'records of {chr(tag)} are lost or out of order'


LONG_APPENDER = '''
import fcntl, os, sys
path, tag, count = sys.argv[1], sys.argv[2].encode(), int(sys.argv[3])
fd = os.open(path, int(sys.argv[4]) | os.O_CREAT, 0o644)
fcntl.fcntl(fd, fcntl.F_SETFL, os.O_APPEND)
for i in range(count):
    bytes = (129, 5000, 4096, 777, 100000)[i % 5]
    record = tag + b'%06d%06d' % (i, bytes)
    assert os.write(fd, record + tag * (bytes - len(record))) == bytes
'''


def appended_records_of_any_length_are_whole(access=os.O_WRONLY | os.O_APPEND):
    a, b = both(f'records{access}')
    count = rounds // 10
    programs = [subprocess.Popen([sys.executable, '-c', LONG_APPENDER, path, tag, str(count), str(access)])
                for path, tag in ((a, 'a'), (b, 'b'), (a, 'c'), (b, 'd'))]
    for p in programs:
        assert p.wait() == 0
    with open(b, 'rb') as f:
        data = f.read()
    at, seen = 0, {tag: 0 for tag in b'abcd'}
    while at < len(data):
        tag, number, size = data[at], int(data[at + 1:at + 7]), int(data[at + 7:at + 13])
        assert number == seen[tag], f'record {number} of {chr(tag)} at {at}, and not {seen[tag]}'
        assert data[at + 13:at + size] == bytes([tag]) * (size - 13), f'a torn record at {at}'
        seen[tag] += 1
        at += size
    assert set(seen.values()) == {count}, seen


WRITER = '''
import os, sys
fd = os.open(sys.argv[1], os.O_RDWR)
for i in range(int(sys.argv[3])):
    os.pwrite(fd, sys.argv[2].encode() * 4096, (i % 8) * 4096)
'''


def two_writers_of_one_file_never_mix_a_write():
    a, b = both('shared')
    with open(a, 'wb') as f:
        f.write(b'0' * 8 * 4096)
    programs = [subprocess.Popen([sys.executable, '-c', WRITER, path, tag, str(rounds // 4)])
                for path, tag in ((a, 'A'), (b, 'B'))]
    # Not by way of the page cache: a copy out of it may meet a write of the same machine, on any file system.
    fd, buffer = os.open(b, os.O_RDONLY | os.O_DIRECT), mmap.mmap(-1, 4096)
    while any(p.poll() is None for p in programs):
        for i in range(8):
            os.preadv(fd, [buffer], i * 4096)
            piece = buffer[:]
            assert piece == piece[:1] * 4096, f'a mixture in piece {i}: {set(piece)}'
    assert all(p.returncode == 0 for p in programs)
    os.close(fd)
    assert open(a, 'rb').read() == open(b, 'rb').read()


def an_append_is_whole_though_its_source_is_not_in_memory():
    # The kernel stops copying into a page of its own where the writer's memory faults.
    import mmap
    a, b = both('cold')
    size = 70000
    os.close(os.open(a, os.O_CREAT | os.O_WRONLY))

    def append(path, letter):
        with tempfile.TemporaryFile(dir='/var/tmp') as source:
            source.write(letter * size)
            source.flush()
            m = mmap.mmap(source.fileno(), size, prot=mmap.PROT_READ, flags=mmap.MAP_PRIVATE)
            fd = os.open(path, os.O_WRONLY | os.O_APPEND)
            for _ in range(max(5, rounds // 20)):
                m.madvise(mmap.MADV_DONTNEED)
                assert os.write(fd, m) == size
            os.close(fd)
            m.close()
    threads = [threading.Thread(target=append, args=x) for x in ((a, b'a'), (b, b'b'))]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    with open(a, 'rb') as f:
        while record := f.read(size):
            assert record in (b'a' * size, b'b' * size), 'a torn record'


def a_reader_gets_appended_bytes_where_they_lie():
    # One program reads a log while another of its mount appends behind what the other mount has just appended.
    a, b = both('place')
    end = 8 << 20
    for i in range(max(3, rounds // 50)):
        x = os.open(a, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
        y = os.open(b, os.O_WRONLY | os.O_APPEND)
        os.write(x, b'.' * end)
        os.fsync(x)
        z = os.open(b, os.O_WRONLY)
        os.pwrite(z, b':', 0)  # nothing is cached on the first mount now
        os.close(z)
        r = os.open(a, os.O_RDONLY)
        got = []
        t = threading.Thread(target=lambda: got.append(os.pread(r, end + 65536, 0)))
        t.start()
        os.write(y, b'B' * 8192)
        os.write(x, b'A' * 8192)
        t.join()
        assert (b'B' * 8192 + b'A' * 8192).startswith(got[0][end:]), f'round {i}: {got[0][end:end + 1]}'
        for fd in (x, y, r):
            os.close(fd)
        os.unlink(a)


def who_looks_at_a_log_is_served_while_others_append(access=os.O_WRONLY | os.O_APPEND):
    a, b = both(f'busy{access}')
    end = time.monotonic() + 5
    os.close(os.open(a, os.O_CREAT | os.O_WRONLY))

    def append(path):
        fd = os.open(path, access)
        fcntl.fcntl(fd, fcntl.F_SETFL, os.O_APPEND)
        while time.monotonic() < end:
            os.write(fd, b'x' * 4096)
            time.sleep(0.001)
        os.close(fd)
    threads = [threading.Thread(target=append, args=(x,)) for x in (a, b)]
    for t in threads:
        t.start()
    looks = 0
    fd = os.open(a, os.O_RDONLY)
    while time.monotonic() < end:
        os.pread(fd, 100, 0)
        os.stat(b)
        looks += 1
    os.close(fd)
    for t in threads:
        t.join()
    # Counted in appends, which a slow disk delays as much as the looks. A look waits for two turns of at most 100 appends (G11).
    appends = os.stat(a).st_size // 4096
    assert 0 < appends <= 300 * looks, f'{looks} looks during {appends} appends'


def appends_through_the_page_cache_are_whole_and_starve_nobody():
    # A descriptor that gets O_APPEND after the open is buffered on every kernel.
    appended_records_of_any_length_are_whole(os.O_RDWR)
    who_looks_at_a_log_is_served_while_others_append(os.O_RDWR)


def an_exclusive_create_has_one_winner():
    for i in range(rounds // 4):
        name = f'lock{i}'
        results = []

        def attempt(root):
            try:
                os.close(os.open(os.path.join(root, name), os.O_CREAT | os.O_EXCL | os.O_WRONLY))
                results.append(1)
            except FileExistsError:
                results.append(0)
        threads = [threading.Thread(target=attempt, args=(root,)) for root in (one, two)]
        for t in threads:
            t.start()
        for t in threads:
            t.join()
        assert sorted(results) == [0, 1], f'round {i}: {results}'
        os.unlink(os.path.join(one, name))


def a_file_removed_elsewhere_stays_readable_while_open():
    for i in range(rounds // 20):
        a, b = both(f'removed{i}')
        with open(a, 'wb') as f:
            f.write(b'z' * 5000)
        fd = os.open(b, os.O_RDONLY)
        os.unlink(a)
        assert os.pread(fd, 5000, 0) == b'z' * 5000
        assert os.fstat(fd).st_nlink == 0
        os.close(fd)


def mapped_pages_are_dropped_by_a_remote_write():
    import mmap
    a, b = both('mapped')
    with open(a, 'wb') as f:
        f.write(b'0' * 4096)
    fa = os.open(a, os.O_RDWR)
    fb = os.open(b, os.O_RDWR)
    m = mmap.mmap(fb, 4096)
    for i in range(rounds // 20):
        text = b'%06d' % i
        os.pwrite(fa, text, 100)
        os.fstat(fb)  # a mapping is as fresh as the last read or stat of its file
        assert m[100:106] == text, f'round {i}: {m[100:106]}'


def what_was_looked_at_a_moment_ago_is_seen_as_it_is_now():
    # The kernel goes by what it was told for some milliseconds, and for a while by nothing where that has delayed somebody.
    def look(top):
        found = {}
        for name in ('file', 'folder', 'new'):
            try:
                stat = os.stat(f'{top}/{name}')
                found[name] = stat.st_mode, stat.st_size, stat.st_nlink
            except FileNotFoundError:
                found[name] = None
        return found

    changes = {
        'unlink': lambda top: os.unlink(f'{top}/file'),
        'rename': lambda top: os.rename(f'{top}/file', f'{top}/new'),
        'create': lambda top: os.close(os.open(f'{top}/new', os.O_CREAT | os.O_EXCL)),
        'chmod': lambda top: os.chmod(f'{top}/file', 0o600),
        'truncate': lambda top: os.truncate(f'{top}/file', 7),
        'rmdir': lambda top: os.rmdir(f'{top}/folder'),
        'exchange': lambda top: (os.rmdir(f'{top}/folder'), os.rename(f'{top}/file', f'{top}/folder')),
    }
    for name, change in changes.items():
        a, b = both(f'looked-{name}')
        os.makedirs(f'{a}/folder')
        os.close(os.open(f'{a}/file', os.O_CREAT))
        time.sleep(2.2)
        for _ in range(20):
            look(b)
        change(a)
        now = look(b)
        assert now == look(a), f'{name}: {now}'


def a_lock_holder_sees_remote_writes_in_its_mapping_after_a_write_elsewhere():
    a, b = both('locked-mapping')
    fb = os.open(b, os.O_CREAT | os.O_RDWR)
    os.ftruncate(fb, 3 * mmap.PAGESIZE)
    fa = os.open(a, os.O_RDWR)
    with mmap.mmap(fa, mmap.PAGESIZE) as mapped:
        assert mapped[0] == 0
        os.pwrite(fb, b'new', 0)
        os.pwrite(fa, b'x', 2 * mmap.PAGESIZE)
        fcntl.flock(fa, fcntl.LOCK_EX)
        assert mapped[:3] == b'new'


def a_remote_chmod_counts_beside_a_local_writer():
    a, b = both('guarded')
    fd, done = os.open(a, os.O_CREAT | os.O_WRONLY), threading.Event()

    def write():
        while not done.is_set():
            os.write(fd, b'x')
    writer = threading.Thread(target=write, daemon=True)
    writer.start()
    for i in range(30):
        os.chmod(b, 0o755 if i % 2 else 0o644)
        assert os.access(a, os.X_OK) == bool(i % 2), f'round {i}'
    done.set()
    writer.join()


CHECKS = [
    a_lock_holder_sees_remote_writes_in_its_mapping_after_a_write_elsewhere,
    a_remote_chmod_counts_beside_a_local_writer,
    contents_through_open_descriptors,
    a_page_beside_one_that_is_being_read_is_dropped_too,
    a_read_during_a_local_write_sees_an_earlier_remote_write,
    another_thread_sees_a_remote_resize_after_a_local_write,
    a_read_during_a_remote_truncation_returns_no_zeros,
    a_read_during_a_local_truncation_returns_no_zeros,
    contents_and_sizes_by_name,
    truncation_is_seen_at_once,
    a_reader_at_the_end_goes_on_when_the_other_has_appended,
    several_readers_on_one_mount_read_up_to_the_size_that_they_were_told,
    who_appends_and_reads_misses_nothing_that_was_there,
    an_end_that_was_told_is_there_while_the_writer_waits_for_a_processor,
    a_size_reported_during_a_large_write_is_readable,
    a_stat_keeps_what_a_mapping_stored_at_a_new_end,
    readers_see_remote_growth_while_a_local_write_begins,
    names_are_seen_at_once,
    appends_from_both_are_all_there,
    an_append_is_whole_though_its_source_is_not_in_memory,
    a_reader_gets_appended_bytes_where_they_lie,
    who_looks_at_a_log_is_served_while_others_append,
    appends_through_the_page_cache_are_whole_and_starve_nobody,
    appended_records_of_any_length_are_whole,
    two_writers_of_one_file_never_mix_a_write,
    an_exclusive_create_has_one_winner,
    a_file_removed_elsewhere_stays_readable_while_open,
    mapped_pages_are_dropped_by_a_remote_write,
    what_was_looked_at_a_moment_ago_is_seen_as_it_is_now,
]


def in_own_group(check):
    def thread_failed(error):
        threading.__excepthook__(error)
        os._exit(1)

    os.setpgid(0, 0)
    threading.excepthook = thread_failed
    check()


def passes(check):
    start = time.monotonic()
    process = multiprocessing.get_context('fork').Process(target=in_own_group, args=(check,))
    process.start()
    try:
        process.join(CHECK_SECONDS)
        code = process.exitcode
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)  # with the programs that a failed check leaves
    verdict = {0: 'ok', None: 'TIMED OUT'}.get(code, 'FAILED')
    print(f'{verdict} {check.__name__} ({time.monotonic() - start:.1f} s)', flush=True)
    return code == 0


def main():
    checks = {check.__name__: check for check in CHECKS}
    names = sys.argv[4:] or checks
    if unknown := [name for name in names if name not in checks]:
        sys.exit(f'there is no check {unknown[0]}; the checks are:\n' + '\n'.join(checks))
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    if failed := [name for name in names if not passes(checks[name])]:
        sys.exit('failed: ' + ', '.join(failed))


main()
