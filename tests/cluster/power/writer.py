"""A process that changes the files of one directory at random, and records each call and its result for model.py."""
import errno
import json
import multiprocessing
import os
import random
import time

from model import data_of

WORK, NO_SYNCS, FINISH = range(3)  # the phases: before the cut, its last moments, and after the servers have returned
FILES_PER_WRITER = 3
UNSYNCED_MAX = 5  # changes of one file; the model's cost grows with them
GROWTH_MAX = 1 << 20
TARGETS = ('state1', 'state2')  # the names that are replaced by rename


class OpenFile:
    def __init__(self, name, size, sync_chance):
        self.name, self.size, self.sync_chance = name, size, sync_chance
        self.floor = max(0, size - GROWTH_MAX) if size > 2 * GROWTH_MAX else 0  # a large file changes near its end
        self.fd = self.append_fd = None
        self.unsynced = 0
        self.has_failed = False


class Writer:
    def __init__(self, directory, sizes, seed, phase, record):
        """sizes: of the files to change, by name. phase: a shared integer. record: a path outside the cluster."""
        self.directory, self.seed, self.phase, self.record_path = directory, seed, phase, record
        self.random = random.Random(seed)
        self.files = [OpenFile(name, size, self.random.choice((0.1, 0.4, 0.9))) for name, size in sizes.items()]
        self.pause = self.random.choice((0.005, 0.02, 0.06))
        self.calls = 0
        self.process = multiprocessing.get_context('fork').Process(target=self.run, daemon=True)

    def run(self):
        self.record = os.open(self.record_path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
        self.directory_fd = os.open(self.directory, os.O_RDONLY)
        while self.phase.value == WORK:
            self.step()
            time.sleep(self.random.uniform(0, self.pause))
        if self.phase.value == NO_SYNCS:
            for _ in range(self.random.randint(1, 5)):
                self.step()
        while self.phase.value != FINISH:
            time.sleep(0.02)
        for _ in range(self.random.choice((0, 0, 1, 3))):
            self.step()
        for file in self.random.sample([None, *self.files], len(self.files) + 1):
            if file is None:
                self.sync_directory()
            elif file.fd is not None:
                if self.random.random() < 0.8:
                    self.sync(file)
                self.close(file)

    def call(self, kind, action, **details):
        """Returns whether it has succeeded."""
        os.write(self.record, json.dumps({'call': kind, **details}).encode() + b'\n')
        try:
            action()
            result = 'ok'
        except OSError as error:
            result = errno.errorcode[error.errno]
        os.write(self.record, json.dumps(result).encode() + b'\n')
        return result == 'ok'

    def wants_sync(self, chance):
        return self.random.random() < chance and self.phase.value != NO_SYNCS

    def step(self):
        if self.random.random() < 0.25:
            self.replace()
            return
        file = self.random.choice(self.files)
        if file.fd is None and not self.open(file):
            return
        if file.unsynced >= UNSYNCED_MAX:
            if self.phase.value == NO_SYNCS:
                return
            self.sync(file)
        self.random.choices((self.append, self.overwrite, self.truncate), (4, 3, 2))[0](file)
        if self.wants_sync(file.sync_chance):
            self.sync(file)
        if self.random.random() < 0.2:
            self.call('stat', lambda: os.fstat(file.fd), file=file.name)
        if self.random.random() < 0.1:
            self.close(file)

    def open(self, file, flags=0):
        def action():
            file.fd = os.open(file.name, os.O_WRONLY | flags, dir_fd=self.directory_fd)
            if not flags and self.random.random() < 0.5:
                file.append_fd = os.open(file.name, os.O_WRONLY | os.O_APPEND, dir_fd=self.directory_fd)
        return self.call('create' if flags else 'open', action, file=file.name)

    def close(self, file):
        for fd in {file.fd, file.append_fd} - {None}:
            self.call('close', lambda: os.close(fd), file=file.name)
        file.fd = file.append_fd = None

    def length(self):
        return self.random.randint(1, self.random.choices((200, 9000, 100_000, 700_000), (6, 8, 4, 1))[0])

    def change(self, file, kind, action, **details):
        file.unsynced += 1
        file.has_failed |= not self.call(kind, action, file=file.name, **details)

    def write(self, file, offset):
        """offset: None for O_APPEND."""
        self.calls += 1
        tag, length = f'{self.seed}/{self.calls}', self.length()
        data = data_of(tag, length)

        def action():
            if (os.write(file.append_fd, data) if offset is None else os.pwrite(file.fd, data, offset)) != length:
                raise OSError(errno.EIO, 'a short write')
        if offset is None:
            self.change(file, 'append', action, tag=tag, length=length)
        else:
            self.change(file, 'write', action, tag=tag, length=length, offset=offset)
        file.size = max(file.size, (file.size if offset is None else offset) + length)

    def append(self, file):
        if file.size > file.floor + 2 * GROWTH_MAX:
            self.truncate(file)
        else:  # after an error, the end of the file may be within a write
            self.write(file, file.size if file.append_fd is None or file.has_failed else None)

    def overwrite(self, file):
        self.write(file, self.random.randint(file.floor, file.size))

    def truncate(self, file):
        grows = self.random.random() < 0.25
        file.size = file.size + self.length() if grows else self.random.randint(file.floor, file.size)
        self.change(file, 'truncate', lambda: os.ftruncate(file.fd, file.size), offset=file.size)

    def sync(self, file):
        kind = self.random.choice(('fsync', 'fdatasync'))
        file.unsynced = 0
        file.has_failed |= not self.call(kind, lambda: getattr(os, kind)(file.fd), file=file.name)

    def sync_directory(self):
        self.call('fsync-directory', lambda: os.fsync(self.directory_fd))

    def replace(self):
        self.calls += 1
        file, target = OpenFile(f'temporary{self.calls}', 0, 0), self.random.choice(TARGETS)
        if not self.open(file, os.O_CREAT | os.O_EXCL):
            return
        self.write(file, 0)
        if self.random.random() < 0.8:
            self.sync(file)
        self.close(file)
        self.call('rename', lambda: os.rename(file.name, target, src_dir_fd=self.directory_fd, dst_dir_fd=self.directory_fd),
                  file=file.name, to=target)
        if self.wants_sync(0.5):
            self.sync_directory()
