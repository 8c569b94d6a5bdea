#!/usr/bin/env python3
"""Makes the same random changes in a local directory and on a mount, and compares what watchers learn of them.

Each directory has `inside`, which `dfs watch` follows, and `outside`. Some directories and files in both have inotify watches.
"""
import argparse
import itertools
import json
import os
import random
import stat
import subprocess
import sys
import time

from inotify import PATIENCE, Inotify, merged

FIXED = ['inside', 'inside/a', 'inside/b', 'inside/unwatched', 'outside', 'outside/c']
WATCHED = ['inside', 'inside/a', 'inside/b', 'outside/c']
TYPES = {stat.S_IFREG: 'file', stat.S_IFDIR: 'directory', stat.S_IFLNK: 'symlink'}
WEIGHTS = {'create': 8, 'append': 3, 'overwrite': 2, 'rewrite': 2, 'truncate': 2, 'chmod': 3, 'utimes': 2, 'xattr': 2, 'symlink': 2,
           'mkdir': 5, 'move_file': 6, 'move_directory': 4, 'replace_file': 3, 'replace_directory': 1, 'unlink': 3, 'rmdir': 2, 'watch': 2}


class Mismatch(Exception):
    pass


def below(path, directory):
    return path == directory or path.startswith(directory + '/')


def listing(top, path=''):
    """The type of each path below that one."""
    result = {}
    for name in sorted(os.listdir(os.path.join(top, path))):
        child = os.path.join(path, name)
        result[child] = TYPES[stat.S_IFMT(os.lstat(os.path.join(top, child)).st_mode)]
        if result[child] == 'directory':
            result.update(listing(top, child))
    return result


def state(path, kind):
    if kind == 'symlink':
        return os.readlink(path)
    attributes = os.stat(path).st_mode, [os.getxattr(path, name) for name in os.listxattr(path) if name.startswith('user.')]
    if kind == 'directory':
        return attributes
    with open(path, 'rb') as file:
        return attributes, file.read()


def write(path, flags, data):
    descriptor = os.open(path, os.O_WRONLY | flags, 0o644)
    if data:
        os.write(descriptor, data)
    os.close(descriptor)


class Replica:
    """The tree as the lines of `dfs watch --json` describe it. Only a path that was named may have another state than before."""

    def __init__(self, lines, top):
        self.lines, self.top, self.rest = open(lines), top, ''
        self.types = listing(top)
        self.states = {}
        self.log = []

    def take(self, top):
        """Removes that subtree, and returns it by the ends of its paths."""
        taken = {path[len(top):]: self.types.pop(path) for path in list(self.types) if below(path, top)}
        self.states = {path: known for path, known in self.states.items() if not below(path, top)}
        return taken

    def apply(self, line):
        event, path = line['event'], line['path']
        self.log.append(line)
        if path == '.' and event == 'changed':
            return
        if path == '.' or (line.get('from', path) in self.types) == (event == 'created'):
            raise Mismatch(f'dfs watch says {line}, which does not fit its earlier lines')
        if event == 'created':
            self.types[path] = line['type']
        elif event == 'removed':
            self.take(path)
        elif event == 'moved':
            moved = self.take(line['from'])
            self.take(path)
            self.types.update({path + end: kind for end, kind in moved.items()})
        elif event == 'rescan':
            self.types.update(listing(self.top, path))
        else:
            self.states.pop(path, None)

    def catch_up(self, reference):
        types = listing(reference)
        states = {path: state(os.path.join(reference, path), kind) for path, kind in types.items()}
        end = time.monotonic() + PATIENCE
        while True:
            *lines, self.rest = (self.rest + self.lines.read()).split('\n')
            for line in map(json.loads, lines):
                if line['event'] != 'progress':
                    self.apply(line)
            wrong = set(self.types.items()) ^ set(types.items()) or [path for path in self.states if self.states[path] != states[path]]
            if not wrong:
                self.states = states
                return
            if time.monotonic() > end:
                raise Mismatch(f'the tree from dfs watch differs in {sorted(wrong)}')
            time.sleep(0.01)


class Run:
    def __init__(self, options):
        self.options = options
        self.random = random.Random(options.seed)
        self.names = (f'n{number}' for number in itertools.count())
        self.expected, self.seen = Inotify(), Inotify()
        self.replica = options.feed and Replica(options.feed, os.path.join(options.writing, 'inside'))
        self.log, self.tree, self.watched = [], {}, set()
        self.must_wait = False

    def do(self, words, action, *paths):
        self.log.append(' '.join([words, *paths]))
        for top in self.options.local, self.options.writing:
            action(*(os.path.join(top, path) for path in paths))

    def pick(self, *kinds, such=lambda path: True):
        """Raises IndexError if there is none. Watched paths are the more interesting ones."""
        paths = [path for path, kind in self.tree.items() if kind in kinds and such(path)]
        watched = [path for path in paths if path in self.watched]
        return self.random.choice(watched if watched and self.random.random() < 0.3 else paths)

    def new_path(self, such=lambda path: True):
        directory = self.pick('directory', such=lambda path: path.count('/') < 4 and such(path))
        return f'{directory}/{next(self.names)}'

    def is_removable(self, path):
        return path not in FIXED and not any(other.startswith(path + '/') for other in self.tree)

    def write(self, words, flags, path, sizes=(1, 100, 5000, 200000)):
        data = self.random.randbytes(self.random.choice(sizes))
        self.do(f'{words} {len(data)} bytes', lambda path: write(path, flags, data), path)
        self.must_wait = True  # under load, CLOSE_WRITE may come after later events

    def create(self):
        self.write('create', os.O_CREAT | os.O_EXCL, self.new_path(), (0, 1, 5000, 200000))

    def append(self):
        self.write('append', os.O_APPEND, self.pick('file'))

    def overwrite(self):
        self.write('overwrite', 0, self.pick('file'))

    def rewrite(self):
        self.write('O_TRUNC and write', os.O_TRUNC, self.pick('file'))

    def truncate(self):
        size = self.random.choice([0, self.random.randrange(10000)])
        self.do(f'truncate to {size}', lambda path: os.truncate(path, size), self.pick('file'))

    def chmod(self):
        mode = 0o700 | self.random.randrange(0o100)
        self.do(f'chmod {mode:o}', lambda path: os.chmod(path, mode), self.pick('file', 'directory'))

    def utimes(self):
        times = self.random.randrange(1 << 30), self.random.randrange(1 << 30)
        self.do('utimes', lambda path: os.utime(path, times), self.pick('file', 'directory'))

    def xattr(self):
        value = self.random.randbytes(8)
        self.do('setxattr', lambda path: os.setxattr(path, 'user.note', value), self.pick('file', 'directory'))

    def symlink(self):
        self.do('symlink', lambda path: os.symlink('nowhere', path), self.new_path())

    def mkdir(self):
        self.do('mkdir', os.mkdir, self.new_path())

    def target_for(self, source):
        if self.random.random() < 0.3:
            return f'{os.path.dirname(source)}/{next(self.names)}'
        return self.new_path(lambda path: not below(path, source))

    def rename(self, source, target):
        self.do('rename', os.rename, source, target)
        self.watched = {target + path[len(source):] if below(path, source) else path for path in self.watched - {target}}
        self.must_wait = below(source, 'outside') and below(target, 'inside')  # a rescan must list the tree of this moment

    def move_file(self):
        source = self.pick('file', 'symlink')
        self.rename(source, self.target_for(source))

    def move_directory(self):
        source = self.pick('directory', such=lambda path: path not in FIXED)
        self.rename(source, self.target_for(source))

    def replace_file(self):
        source = self.pick('file', 'symlink')
        self.rename(source, self.pick('file', 'symlink', such=lambda path: path != source))

    def replace_directory(self):
        source = self.pick('directory', such=lambda path: path not in FIXED)
        self.rename(source, self.pick('directory', such=lambda path: self.is_removable(path) and not below(path, source)))

    def unlink(self):
        self.do('unlink', os.unlink, self.pick('file', 'symlink'))

    def rmdir(self):
        self.do('rmdir', os.rmdir, self.pick('directory', such=self.is_removable))

    def watch(self):
        self.add_watch(self.pick('file', 'directory', such=lambda path: path != 'inside/unwatched' and path not in self.watched))

    def add_watch(self, path):
        """Returns when the mount has found the watch: until then, its events may come after those of other watches."""
        self.compare()
        self.log.append(f'watch {path}')
        self.watched.add(path)
        self.expected.watch(os.path.join(self.options.local, path), path)
        self.seen.watch(os.path.join(self.options.watching, path), path)
        known, start = len(self.expected.events), len(self.seen.events)
        if os.path.isdir(os.path.join(self.options.local, path)):
            self.make_and_await(path)
        else:
            # Any other change would reach this watch by way of its parent's.
            link = f'outside/{next(self.names)}'
            self.do('link', os.link, path, link)
            self.await_event(start, lambda event: event.watch == path and event.kind == 'ATTRIB')
            self.do('unlink', os.unlink, link)
        self.make_and_await('inside')
        # A new watch may also get changes from just before it. Those of a directory's attributes reach its parent's watch again.
        self.expected.read()
        wanted = self.expected.events[known:]
        got = self.seen.events[start:]
        if not set(wanted) <= set(got):
            raise Mismatch(f'a new watch got {got}, not {wanted}')
        if any(event.watch != path and event.kind != 'ATTRIB,ISDIR' for event in set(got) - set(wanted)):
            raise Mismatch(f'other watches got {got}, not {wanted}')
        self.seen.events[start:] = wanted
        self.compare()

    def await_event(self, start, such):
        if not self.seen.wait(lambda: any(map(such, self.seen.events[start:]))):
            raise Mismatch(f'the event of the last step is not among {self.seen.events[start:]}')

    def make_and_await(self, directory):
        name = next(self.names)
        self.do('mkdir', os.mkdir, f'{directory}/{name}')
        self.await_event(0, lambda event: event[:3] == (directory, 'CREATE,ISDIR', name))

    def compare(self):
        self.expected.read()
        expected = merged(self.expected.events)
        self.seen.wait(lambda: (seen := merged(self.seen.events)) == expected or seen != expected[:len(seen)])
        if merged(self.seen.events) != expected:
            time.sleep(1)  # for the report
            self.seen.read()
            seen = merged(self.seen.events)
            first = next((i for i, (a, b) in enumerate(itertools.zip_longest(expected, seen)) if a != b), len(seen))
            rows = itertools.zip_longest(*([' '.join(map(str, event)) for event in events[max(0, first - 4):first + 12]]
                                           for events in (expected, seen)), fillvalue='-')
            raise Mismatch('the events differ (watch, kind, name, cookie); local disk | mount\n' +
                           '\n'.join(f'{" " if a == b else "!"} {a:60} | {b}' for a, b in rows))
        if self.replica:
            self.replica.catch_up(os.path.join(self.options.local, 'inside'))
        self.log.append('(all events have come)')

    def step(self):
        self.tree = listing(self.options.local)
        while True:
            operation = getattr(self, self.random.choices(list(WEIGHTS), list(WEIGHTS.values()))[0])
            try:
                return operation()
            except IndexError:
                continue

    def run(self):
        for path in FIXED[1:]:
            self.do('mkdir', os.mkdir, path)
        if self.replica:
            self.replica.catch_up(os.path.join(self.options.local, 'inside'))
        for path in WATCHED:
            self.add_watch(path)
        faults, running = list(self.options.fault), None
        interval = self.options.steps // (len(faults) + 1)
        for number in range(1, self.options.steps + 1):
            if faults and number % interval == 0:
                finish(running)
                self.log.append(f'start of: {faults[0]}')
                running = subprocess.Popen(['bash', '-ec', faults.pop(0)], stdout=subprocess.DEVNULL)
            self.must_wait = False
            self.step()
            if self.random.random() < 0.15 or self.must_wait:
                self.compare()
        finish(running)
        self.add_watch('inside/unwatched')
        time.sleep(1)  # nothing more may come
        self.compare()
        if listing(self.options.watching) != listing(self.options.local):
            raise Mismatch('the watching mount shows another tree')
        print(f'{self.options.steps} steps, {len(self.expected.labels) - 1} watches, {len(merged(self.seen.events))} events')


def finish(fault):
    if fault and fault.wait():
        raise Mismatch(f'failed: {fault.args[-1]}')


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('local', help='a directory on a local disk, with only an empty `inside`')
    parser.add_argument('writing', help='the same on a mount')
    parser.add_argument('watching', help='that directory on another mount, with -o notify')
    parser.add_argument('--feed', help='the file to which `dfs watch --json` writes')
    parser.add_argument('--fault', action='append', default=[], help='a command; these run at even distances, beside the changes')
    parser.add_argument('--seed', type=int, required=True)
    parser.add_argument('--steps', type=int, required=True)
    options = parser.parse_args()
    run = Run(options)
    try:
        run.run()
    except (Mismatch, OSError) as error:
        print('the last steps:', *run.log[-14:], sep='\n  ')
        if run.replica:
            print('the last lines of dfs watch:', *run.replica.log[-10:], sep='\n  ')
        sys.exit(f'{error}\nto repeat it: DFS_SEED={options.seed} DFS_STEPS={options.steps}')


main()
