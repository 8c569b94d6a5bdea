"""rights_differential.py REFERENCE MOUNT1 MOUNT2 STEPS SEED...: permissions on two mounts, compared with a local directory.

Three users and root each keep one process on each mount, with open descriptors. A process makes every call twice, on its mount and in
REFERENCE, and the results must be equal. In each step one process, the witness, may look at a file; others change the file; and the
witness looks again. Probes are few, because most calls refresh the caches that are under test, so they prefer what the change has just
altered in REFERENCE. File and witness stay the same for some steps, because faults need a history. A run ends by probing every file.
"""
import collections
import errno
import multiprocessing
import os
import random
import stat
import struct
import sys
import time

GROUPS = {1501: [1501, 1600], 1502: [1502, 1600], 1503: [1503], 0: [0]}
USERS = [1501, 1502, 1503]
GIDS = [1501, 1502, 1503, 1600]
ACCESS_ACL, DEFAULT_ACL = 'system.posix_acl_access', 'system.posix_acl_default'
XATTRS = ['user.a', 'user.b']
PAUSES = {0: 40, 0.025: 57, 0.12: 2, 0.55: 1}  # seconds, just beyond the times of V4 and V5, with their weights
REFUSALS = ['EACCES', 'EPERM', False]
PATIENCE = 60  # seconds for a call

# What a call is about: a path from the top, or from the descriptor that the process holds. An empty path is that descriptor itself.
Target = collections.namedtuple('Target', 'path held', defaults=[False])


class Tree:
    """The calls of one process in one tree. Each returns something that is equal on both."""

    def __init__(self, top):
        self.top = top
        self.held = None
        self.is_open = False  # not with O_PATH

    def by_name(self, target):
        if not target.held:
            return os.path.join(self.top, target.path)
        return os.path.normpath(f'/proc/self/fd/{self.held}/{target.path}')

    def at(self, target):
        return self.held if self.is_open and not target.path else self.by_name(target)

    def hold(self, target, flags):
        opened = os.open(self.at(target), flags)
        if self.held is not None:
            os.close(self.held)
        self.held, self.is_open = opened, flags != os.O_PATH

    def create(self, target, mode):
        os.close(os.open(self.at(target), os.O_CREAT | os.O_EXCL | os.O_WRONLY, mode))

    def mkdir(self, target, mode):
        os.mkdir(self.at(target), mode)

    def remove(self, target, is_directory):
        (os.rmdir if is_directory else os.unlink)(self.at(target))

    def rename(self, target, to):
        os.rename(self.at(target), self.at(to))

    def link(self, target, to):
        os.link(self.at(target), self.at(to))

    def chmod(self, target, mode):
        os.chmod(self.at(target), mode)

    def chown(self, target, uid, gid):
        os.chown(self.at(target), uid, gid)

    def setxattr(self, target, name, value):
        os.setxattr(self.at(target), name, value)

    def removexattr(self, target, name):
        os.removexattr(self.at(target), name)

    def append(self, target):
        with open(os.open(self.by_name(target), os.O_WRONLY | os.O_APPEND), 'wb', buffering=0) as file:
            file.write(b'x')

    def read(self, target):
        with open(self.by_name(target), 'rb', buffering=0) as file:
            return file.read()

    def access(self, target, mode):
        return os.access(self.by_name(target), mode)

    def stat(self, target):
        found = os.stat(self.at(target))
        return oct(found.st_mode), found.st_uid, found.st_gid, found.st_nlink

    def listdir(self, target):
        return sorted(os.listdir(self.by_name(target)))

    def getxattr(self, target, name):
        return os.getxattr(self.at(target), name).hex()

    def listxattr(self, target):
        return sorted(os.listxattr(self.at(target)))


def outcome(tree, call, *arguments):
    try:
        return getattr(tree, call)(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]


def serve(pipe, uid, tops):
    os.setgroups(GROUPS[uid])
    os.setgid(uid)
    os.setuid(uid)
    os.umask(0o022)
    trees = [Tree(top) for top in tops]
    while True:
        count, calls = pipe.recv()
        pipe.send([outcome(tree, *call) for call in calls for tree in trees[:count]])


class Process:
    def __init__(self, uid, mount, reference, top):
        self.uid = uid
        self.mount = mount
        self.held = None  # the inode number in the reference
        self.pipe, other = multiprocessing.Pipe()
        self.process = multiprocessing.get_context('fork').Process(target=serve, args=(other, uid, [reference, top]), daemon=True)
        self.process.start()

    def on_both(self, call):
        self.pipe.send((2, [call]))
        return self.pipe.recv() if self.pipe.poll(PATIENCE) else ['an answer', 'nothing']

    def on_reference(self, calls):
        self.pipe.send((1, calls))
        return self.pipe.recv()


class Difference(Exception):
    pass


class Run:
    def __init__(self, seed, reference, mounts):
        self.random = random.Random(seed)
        self.reference = os.path.join(reference, f'seed{seed}')
        tops = [os.path.join(mount, f'seed{seed}') for mount in mounts]
        for top in self.reference, tops[0]:
            os.mkdir(top)
            os.chmod(top, 0o777)
        self.processes = [Process(uid, n, self.reference, top) for n, top in enumerate(tops, 1) for uid in GROUPS]
        self.journal = []
        self.counts = collections.Counter()
        self.entries = {}  # by path: the reference's stat
        self.focus = None  # the inode number, in the reference, that the steps are about
        self.witness = self.processes[0]
        self.survey()

    def close(self):
        for one in self.processes:
            one.process.kill()

    def survey(self):
        paths = [os.path.join(directory, name) for directory, below, files in os.walk(self.reference) for name in below + files]
        self.entries = {os.path.relpath(path, self.reference): os.stat(path) for path in sorted(paths)}

    def is_directory(self, path):
        return stat.S_ISDIR(self.entries[path].st_mode)

    def chance(self, share):
        return self.random.random() < share

    def pick(self, *weighted):
        weights, choices = zip(*weighted)
        return self.random.choices(choices, weights)[0]

    def do(self, process, call, *arguments):
        expected, got = process.on_both((call, *arguments))
        self.journal.append(f'{process.uid} on mount {process.mount}: {call}{arguments} = {expected}')
        if got != expected:
            raise Difference(f'DFS says {got}')
        self.counts['refused' if expected in REFUSALS else 'other'] += 1
        return expected

    def focused_paths(self):
        return [path for path, found in self.entries.items() if found.st_ino == self.focus]

    def new_path(self):
        parents = [''] + [path for path in self.entries if self.is_directory(path) and path.count('/') < 2]
        name = self.random.choice('ab') if self.chance(0.15) else f'n{len(self.journal)}'
        return os.path.join(self.random.choice(parents) if self.chance(0.2) else '', name)

    def target(self, process, path):
        """By the descriptor of the file or of its directory, if the process holds one."""
        for start, rest in (path, ''), os.path.split(path):
            if start and self.entries[start].st_ino == process.held:
                return Target(rest, True)
        return Target(path)

    def some_acl(self, mode):
        """Mostly with the permission bits of `mode`, so that nothing but the ACL shows the change."""
        if self.chance(0.4):
            mode = self.some_mode() | self.random.choice([0, 0o070])
        entries = [(0x01, mode >> 6 & 7, -1)]
        entries += [(0x02, self.random.choice([0, 0, 0, 4, 7, 7, 7]), uid) for uid in USERS if self.chance(0.9)]
        entries += [(0x04, self.random.randrange(8), -1)]
        entries += [(0x08, self.random.randrange(8), gid) for gid in GIDS if self.chance(0.2)]
        entries += [(0x10, mode >> 3 & 7, -1), (0x20, mode & 7, -1)]
        return struct.pack('<I', 2) + b''.join(struct.pack('<HHi', *entry) for entry in entries)

    def some_mode(self):
        return self.random.choice([0o777, 0o775, 0o774, 0o770, 0o755, 0o750, 0o700, 0o666, 0o664, 0o660, 0o644, 0o600, 0o707, 0o076])

    def some_change_of_rights(self, path, process):
        target = self.target(process, path)
        is_directory = self.is_directory(path)
        name = self.random.choice(XATTRS)
        special = self.random.choice([0, 0, 0, stat.S_ISGID, stat.S_ISVTX if is_directory else stat.S_ISUID])
        return self.pick(
            (14, ('setxattr', target, ACCESS_ACL, self.some_acl(self.entries[path].st_mode))),
            (1, ('removexattr', target, ACCESS_ACL)),
            (3 * is_directory, ('setxattr', target, DEFAULT_ACL, self.some_acl(0o775))),
            (1 * is_directory, ('removexattr', target, DEFAULT_ACL)),
            (4, ('setxattr', target, name, b'%d' % len(self.journal))),
            (1, ('removexattr', target, name)),
            (3, ('chmod', target, self.some_mode() | special)),
            (2, ('chown', target, self.random.choice(USERS) if process.uid == 0 else -1, self.random.choice(GIDS))),
            (1, ('append', target)))

    def some_change_of_names(self, path, _):
        return self.pick(
            (6, ('rename', Target(path), Target(self.new_path()))),
            (3, ('link', Target(path), Target(self.new_path()))),
            (1, ('remove', Target(path), self.is_directory(path))))

    def change(self, choose):
        path = self.random.choice(self.focused_paths())
        owner = self.entries[path].st_uid
        uid = self.pick((7, owner), (1, 0), (2, self.random.choice(USERS)))
        process = self.pick(*((1 if one.mount == self.witness.mount else 5, one) for one in self.processes if one.uid == uid))
        call, target, *arguments = choose(path, process)
        if not target.path and uid == owner:
            self.do(process, 'stat', target)  # a known gap: the kernel would refuse a new owner that it has not heard of
        self.do(process, call, target, *arguments)
        self.survey()

    def probes(self, process, path):
        target = self.target(process, path)
        probes = [('access', target, mode) for mode in (os.R_OK, os.W_OK, os.X_OK)]
        probes += [('getxattr', target, name) for name in XATTRS + [ACCESS_ACL]]
        probes += [('stat', target), ('listxattr', target)]
        if not self.is_directory(path):
            return probes + [('read', target)]
        inside = Target(os.path.join(target.path, 'a'), target.held)
        return probes + [('listdir', target), ('getxattr', target, DEFAULT_ACL), ('stat', inside)]

    def refocus(self):
        path = self.random.choice(list(self.entries)) if self.entries and self.chance(0.25) else self.new_path()
        if path not in self.entries:
            self.do(self.random.choice(self.processes), self.pick((3, 'create'), (1, 'mkdir')), Target(path), self.some_mode())
            self.survey()
        if path not in self.entries:
            return
        self.focus = self.entries[path].st_ino
        self.witness = self.pick(*((1 if one.uid in (0, self.entries[path].st_uid) else 6, one) for one in self.processes))
        for process in self.witness, self.random.choice(self.processes):
            if self.chance(0.5) and self.do(process, 'hold', Target(path), self.random.choice([os.O_RDONLY, os.O_PATH])) is None:
                process.held = self.focus

    def pause(self):
        seconds = self.pick(*zip(PAUSES.values(), PAUSES))
        if seconds:
            self.journal.append(f'pause of {seconds} s')
            time.sleep(seconds)

    def step(self):
        if self.chance(0.3):
            self.refocus()
        while not self.focused_paths():
            self.refocus()
        witness, paths = self.witness, self.focused_paths()
        probes = self.probes(witness, paths[0])
        self.do(witness, *self.pick(*((8 if probe[0] == 'stat' else 3 if probe[0] == 'access' else 1, probe) for probe in probes)))
        before = witness.on_reference(probes)
        self.change(self.some_change_of_rights)
        if self.chance(0.6):
            self.change(self.some_change_of_names)
        if not self.focused_paths():
            return
        self.pause()
        path = min(self.focused_paths(), key=lambda one: one in paths)  # a new name, if there is one
        if self.chance(0.6):
            neighbours = [one for one in self.processes if one.mount == witness.mount and one is not witness]
            self.do(self.random.choice(neighbours), 'stat', Target(path))
        probes = self.probes(witness, path)
        after = witness.on_reference(probes)
        self.do(witness, *self.pick(*((1 if old == new else 100 if new in REFUSALS else 20, probe)
                                      for old, new, probe in zip(before, after, probes))))
        if self.chance(0.3):
            process = self.random.choice(self.processes)
            self.do(process, *self.random.choice(self.probes(process, self.random.choice(list(self.entries)))))

    def probe_every_file(self):
        for path in self.entries:
            for process in self.random.sample(self.processes, 3):
                for mode in os.R_OK, os.W_OK, os.X_OK:
                    self.do(process, 'access', Target(path), mode)
                if process.uid == 0:
                    self.do(process, 'stat', Target(path))
                    for name in XATTRS + [ACCESS_ACL, DEFAULT_ACL]:
                        self.do(process, 'getxattr', Target(path), name)


def passes(seed, steps, reference, mounts):
    run = Run(seed, reference, mounts)
    try:
        for _ in range(steps):
            run.step()
        run.probe_every_file()
    except Difference as difference:
        print('\n'.join(run.journal[-40:]))
        print(f'seed {seed}, call {len(run.journal)}: {difference}', flush=True)
        return False
    finally:
        run.close()
    print(f'seed {seed}: {sum(run.counts.values())} calls agree, {run.counts["refused"]} of them refusals', flush=True)
    return True


if __name__ == '__main__':
    results = [passes(int(seed), int(sys.argv[4]), sys.argv[1], sys.argv[2:4]) for seed in sys.argv[5:]]
    sys.exit(not all(results))
