"""inotify, for the events that tell of changes."""
import collections
import ctypes
import os
import select
import struct
import time

PATIENCE = float(os.environ.get('PATIENCE', 30))
BITS = {'MODIFY': 0x2, 'ATTRIB': 0x4, 'CLOSE_WRITE': 0x8, 'MOVED_FROM': 0x40, 'MOVED_TO': 0x80, 'CREATE': 0x100, 'DELETE': 0x200,
        'DELETE_SELF': 0x400, 'MOVE_SELF': 0x800, 'UNMOUNT': 0x2000, 'OVERFLOW': 0x4000, 'IGNORED': 0x8000, 'ISDIR': 0x40000000}
CHANGES, DONT_FOLLOW = 0xfce, 0x2000000
HEADER = struct.Struct('iIII')
LIBC = ctypes.CDLL(None, use_errno=True)

Event = collections.namedtuple('Event', 'watch kind name cookie')


def checked(result):
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


class Inotify:
    def __init__(self):
        self.descriptor = checked(LIBC.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC))
        self.labels = {-1: ''}
        self.events = []

    def close(self):
        os.close(self.descriptor)

    def watch(self, path, label=''):
        """An inode that is watched already keeps its label."""
        self.labels.setdefault(checked(LIBC.inotify_add_watch(self.descriptor, os.fsencode(path), CHANGES | DONT_FOLLOW)), label)

    def read(self, seconds=0):
        """Waits that long for a first event, and adds all that have come to `events`."""
        while select.select([self.descriptor], [], [], seconds)[0]:
            data, at, seconds = os.read(self.descriptor, 1 << 16), 0, 0
            while at < len(data):
                watch, mask, cookie, length = HEADER.unpack_from(data, at)
                at += HEADER.size + length
                kind = ','.join(name for name, bit in BITS.items() if mask & bit)
                self.events.append(Event(self.labels[watch], kind, os.fsdecode(data[at - length:at].rstrip(b'\0')), cookie))

    def wait(self, condition):
        """Reads until the condition holds. False if it does not in time."""
        end = time.monotonic() + PATIENCE
        self.read()
        while not condition():
            if time.monotonic() > end:
                return False
            self.read(0.05)
        return True

    def has(self, kind, name):
        return any(event.name == name and event.kind == kind for event in self.events)


def merged(events):
    """Without a watch's immediate repeats, and with cookies that count from 1."""
    result, last, cookies = [], {}, {0: 0}
    for event in events:
        if last.get(event.watch) != event:
            result.append(event._replace(cookie=cookies.setdefault(event.cookie, len(cookies))))
        last[event.watch] = event
    return result
