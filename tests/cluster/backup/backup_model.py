"""A tree that changes at random, with a record in memory of what it must hold. The record is never read from the file system."""
import copy
import os
import random
import re
import shlex
import stat
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

NAMES = ['a', 'b', 'with space', "it's", 'café', '-rf', '*', '.hidden']
MTIME_NS = 1_600_000_000 * 10**9


@dataclass
class Inode:
    kind: int
    mode: int
    owner: int = 0
    data: bytes = b''  # of a link: its target
    mtime_ns: int = 0  # of files only
    note: bytes = b''  # the attribute user.note


@dataclass
class Record:
    inodes: dict[str, Inode] = field(default_factory=dict)  # by path; hard links share the object
    settings: dict[tuple[str, str], int] = field(default_factory=dict)  # by verb and path


def dfs(*words: object) -> str:
    return subprocess.check_output(['dfs', *map(str, words)], text=True)


def scan(top: Path) -> dict[str, Inode]:
    found: dict[str, Inode] = {}
    by_number: dict[int, Inode] = {}
    for path in [top, *top.rglob('*')] if top.is_dir() and not top.is_symlink() else []:
        s = path.lstat()
        inode = Inode(stat.S_IFMT(s.st_mode), stat.S_IMODE(s.st_mode), s.st_uid)
        if stat.S_ISLNK(s.st_mode):
            inode.data = os.fsencode(os.readlink(path))
        elif 'user.note' in os.listxattr(path):
            inode.note = os.getxattr(path, 'user.note')
        if stat.S_ISREG(s.st_mode):
            inode.data, inode.mtime_ns = path.read_bytes(), s.st_mtime_ns
        found[str(path.relative_to(top))] = by_number.setdefault(s.st_ino, inode)
    return found


def settings_in(script: str) -> dict[tuple[str, str], int]:
    found = {}
    for line in re.findall(r'^dfs (?:quota set|keep) .*', script, re.M):
        words = shlex.split(line.replace('quota set', 'quota', 1).replace('--days ', ''))
        found[words[1], words[2].removeprefix('$dir').lstrip('/') or '.'] = int(words[3].removesuffix('B'))
    return found


def differences(expected: dict[str, Inode], found: dict[str, Inode]) -> list[str]:
    def described(tree: dict[str, Inode], path: str) -> object:
        return path in tree and (tree[path], sorted(other for other in tree if tree[other] is tree[path]))
    return [path[:60] for path in sorted({*expected, *found}) if described(expected, path) != described(found, path)]


class Tree:
    def __init__(self, top: Path, rng: random.Random):
        self.top, self.rng, self.now = top, rng, Record()
        top.parent.mkdir()
        self.make_directory('.')
        self.keep('.')
        for n in range(12):
            self.make_directory(f'd{n}')
            self.write(f'd{n}/f', b'%d' % n)

    def record(self) -> Record:
        return copy.deepcopy(self.now)

    def some(self, kind: int) -> str:
        return self.rng.choice([path for path, inode in self.now.inodes.items() if inode.kind == kind and path != 'night'])

    def free_path(self) -> str:
        path = os.path.normpath(f'{self.some(stat.S_IFDIR)}/{self.rng.choice(NAMES)}')
        return self.free_path() if path in self.now.inodes else path

    def make_directory(self, path: str) -> None:
        (self.top / path).mkdir()
        (self.top / path).chmod(0o755)
        self.now.inodes[path] = Inode(stat.S_IFDIR, 0o755)

    def write(self, path: str, data: bytes) -> None:
        inode = self.now.inodes.setdefault(path, Inode(stat.S_IFREG, 0o644, mtime_ns=MTIME_NS))
        inode.data = data
        inode.mtime_ns += self.rng.choice([0, 1, 10**9])  # a program may keep the time
        (self.top / path).write_bytes(data)
        (self.top / path).chmod(inode.mode)
        os.utime(self.top / path, ns=(0, inode.mtime_ns))

    def keep(self, path: str) -> None:
        self.now.settings['keep', path] = days = self.rng.randrange(1, 3000)
        dfs('keep', self.top / path, '--days', days)

    def limit(self) -> None:
        self.now.settings['quota', '.'] = limit = self.rng.randrange(1, 1000) << 30
        dfs('quota', 'set', self.top, limit)

    def change_names(self) -> None:
        inodes, old, new = self.now.inodes, self.some(stat.S_IFREG), self.free_path()
        what = self.rng.choice(['directory', 'link', 'symlink', 'rename', 'replace'])
        if what == 'directory':
            self.make_directory(new)
        elif what == 'link':
            os.link(self.top / old, self.top / new)
            inodes[new] = inodes[old]
        elif what == 'symlink':
            target = self.rng.choice(['..', '/nowhere', old])
            os.symlink(target, self.top / new)
            inodes[new] = Inode(stat.S_IFLNK, 0o777, data=target.encode())
        elif what == 'rename':
            os.rename(self.top / old, self.top / new)
            inodes[new] = inodes.pop(old)
        else:
            os.remove(self.top / old)
            del inodes[old]
            self.write(new, self.rng.randbytes(self.rng.choice([0, 100, 300_000])))

    def change_attributes(self) -> None:
        path = self.some(self.rng.choice([stat.S_IFREG, stat.S_IFDIR]))
        inode = self.now.inodes[path]
        inode.owner, inode.mode, inode.note = self.rng.choice([0, 1501]), self.rng.choice([0o700, 0o755]), self.rng.randbytes(5)
        os.chown(self.top / path, inode.owner, 0)
        os.chmod(self.top / path, inode.mode)
        os.setxattr(self.top / path, 'user.note', inode.note)

    def pass_a_day(self, night: int) -> None:
        self.write('night', b'%d' % night)
        for _ in range(3):
            self.change_names()
            self.change_attributes()
            path = self.some(stat.S_IFREG)
            self.write(path, self.rng.randbytes(len(self.now.inodes[path].data) or 10))
        self.keep(self.some(stat.S_IFDIR))
        self.limit()

    def bury(self) -> None:
        """Makes a file whose path is too long for restic."""
        half = '/'.join(['x' * 250] * 9)
        for name in 'deep', 'deeper':
            (self.top / name / half).mkdir(parents=True)
        (self.top / 'deeper' / half / 'f').touch()
        (self.top / 'deeper').rename(self.top / 'deep' / half / 'deeper')

    def unbury(self) -> None:
        subprocess.run(['rm', '-r', self.top / 'deep'], check=True)
