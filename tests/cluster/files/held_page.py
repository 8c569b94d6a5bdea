#!/usr/bin/env python3
"""held_page.py DIRECTORY: a minimal FUSE server shows the kernel gap of rule V7, and that direct I/O does not have it. Needs root.

A reader takes the cached last page of a file, and sleeps on the next one, which a writer has locked. The server does all that FUSE
offers: it invalidates the page, and stores the right bytes. The reader still copies from its old page, up to the new size.
Linux 6.1 shows that. On 7.3 the reader does not sleep there, and would have to be preempted.
"""
import ctypes
import mmap
import os
import queue
import struct
import sys
import threading
import time

LOOKUP, GETATTR, OPEN, READ, WRITE, INIT = 1, 3, 14, 15, 16, 26
WITHOUT_REPLY = 2, 36, 42
NOTIFY_INVAL_INODE, NOTIFY_STORE = 2, 4
FOPEN_DIRECT_IO, FOPEN_KEEP_CACHE = 1, 2
FILE, PAGE = 2, mmap.PAGESIZE
libc = ctypes.CDLL(None, use_errno=True)


class Server(threading.Thread):
    def __init__(self, directory, open_flags):
        super().__init__(daemon=True)
        self.data, self.open_flags, self.writes = b'x' * 100, open_flags, queue.Queue()
        self.device = os.open('/dev/fuse', os.O_RDWR)
        options = f'fd={self.device},rootmode=40000,user_id=0,group_id=0'
        assert libc.mount(b'test', os.fsencode(directory), b'fuse', 0, options.encode()) == 0, os.strerror(ctypes.get_errno())
        self.start()

    def send(self, unique, body, code=0):
        os.writev(self.device, [struct.pack('IiQ', 16 + len(body), code, unique), body])

    def attributes(self, node):
        return struct.pack('QQ44xII20x', node, len(self.data), 0o100644 if node == FILE else 0o40755, 1)

    def answer(self, opcode, node, arguments):
        if opcode == READ:
            offset, size = struct.unpack_from('8xQI', arguments)
            return self.data[offset:offset + size]
        return {
            INIT: struct.pack('II12xI40x', 7, 31, PAGE),
            LOOKUP: struct.pack('Q8xQQ8x', FILE, 3600, 3600) + self.attributes(FILE),
            GETATTR: struct.pack('Q8x', 3600) + self.attributes(node),
            OPEN: struct.pack('8xI4x', self.open_flags),
        }.get(opcode)

    def run(self):
        try:
            while request := os.read(self.device, 1 << 20):
                opcode, unique, node = struct.unpack_from('4xIQQ', request)
                if opcode == WRITE:
                    self.writes.put(unique)
                elif opcode not in WITHOUT_REPLY:
                    body = self.answer(opcode, node, request[40:])
                    self.send(unique, body or b'', -38 if body is None else 0)
        except OSError:
            os.close(self.device)  # unmounted


def waits_for_page(thread):
    try:
        with open(f'/proc/self/task/{thread.native_id}/stat') as stat:
            return ') D ' in stat.read()
    except OSError:
        return False


def zeros_read(directory, open_flags):
    server, read = Server(directory, open_flags), []
    fd = os.open(directory + '/f', os.O_RDWR)
    os.pread(fd, PAGE, 0)
    writer = threading.Thread(target=os.pwrite, args=(fd, b'x', PAGE))
    writer.start()
    write = server.writes.get()
    reader = threading.Thread(target=lambda: read.append(os.pread(fd, 2 * PAGE, 0)))
    reader.start()
    while reader.is_alive() and not waits_for_page(reader):
        time.sleep(0.01)

    server.data = b'x' * (PAGE + 1)  # another machine had filled the gap
    server.send(0, struct.pack('Qqq', FILE, 0, PAGE), NOTIFY_INVAL_INODE)
    server.send(0, struct.pack('QQI4x', FILE, 0, PAGE) + server.data[:PAGE], NOTIFY_STORE)
    server.send(write, struct.pack('I4x', 1))
    reader.join()
    writer.join()
    os.close(fd)
    libc.umount2(os.fsencode(directory), 2)
    return read[0].count(0)


cached, direct = (zeros_read(sys.argv[1], flags) for flags in (FOPEN_KEEP_CACHE, FOPEN_DIRECT_IO))
print(f'zeros that nobody wrote: {cached} through the page cache, {direct} with direct I/O')
assert direct == 0
