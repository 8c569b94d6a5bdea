"""old_data_permissions.py MOUNT OTHER-MOUNT DFS URL ROUNDS SEED...: random changes, checked against permission_model.py.

Every user tries every old file through the other mount, and a sample by command and over HTTP. TOKEN_<uid> holds the tokens.
"""
import contextlib
import os
import random
import re
import struct
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections import Counter
from typing import Iterator

from permission_model import GROUPS, USERS, Model, Place, View, walk

MOUNT, OTHER_MOUNT, DFS, URL = sys.argv[1:5]
VIEWS_KEPT = 4
counts: Counter[str] = Counter()


@contextlib.contextmanager
def acting_as(user: int) -> Iterator[None]:
    os.setgroups(GROUPS.get(user, []))
    os.setegid(user)
    os.seteuid(user)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(0)


def command(user: int, *words: str) -> str:
    return subprocess.run([DFS, *words], user=user, group=user, extra_groups=GROUPS.get(user, []), text=True,
                          capture_output=True, timeout=120, check=user == 0).stdout


class Run:
    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.name = f'seed{seed}'
        self.model = Model()
        self.log: list[str] = []
        self.serial = 0
        os.mkdir(f'{MOUNT}/{self.name}', 0o755)
        os.chdir(f'{MOUNT}/{self.name}')

    def require(self, holds: bool, complaint: str) -> None:
        if not holds:
            sys.exit('\n'.join(self.log + [f'{self.name}: {complaint}']))

    def unique(self, prefix: str) -> str:
        self.serial += 1
        return f'{prefix}-{self.serial}-'

    def changed(self, what: str) -> None:
        self.log.append(what)
        self.model.observe()

    def pick(self, directory: bool | None = None) -> Place:
        return self.random.choice([p for p in self.model.places() if p.names and directory in (None, p.node.is_directory)])

    def some_mode(self, directory: bool) -> int:
        return self.random.choice([0o755, 0o755, 0o755, 0o750, 0o711, 0o700]) & (0o777 if directory else 0o666)

    # --- changes ---

    def create(self, parent: Place, directory: bool) -> Place:
        uid = parent.node.uid if parent.names and self.random.random() < 0.7 else self.random.choice(USERS)
        node = self.model.add(directory, uid, self.random.choice(GROUPS[uid]), self.some_mode(directory))
        place = Place(parent.names + [self.unique('name')], parent.nodes + [node])
        if directory:
            os.mkdir(place.path, node.mode)
        else:
            os.mknod(place.path, node.mode)
        os.chown(place.path, node.uid, node.gid)
        parent.node.entries[place.names[-1]] = node
        self.changed(f'create {place.path} {node.uid}:{node.gid} {node.mode:o}')
        if not directory:
            self.write(place, 'a')
        return place

    def write(self, place: Place, how: str) -> None:
        place.node.text = self.unique('text')
        with open(place.path, how) as file:
            file.write(place.node.text)
        self.changed(f'write {place.path} {place.node.text}')

    def chmod(self, place: Place) -> None:
        place.node.mode = self.some_mode(place.node.is_directory)
        os.chmod(place.path, place.node.mode)
        self.changed(f'chmod {place.node.mode:o} {place.path}')

    def chown(self, place: Place) -> None:
        place.node.uid = self.random.choice(USERS)
        os.chown(place.path, place.node.uid, -1)
        self.model.give_away(place.node.number)
        self.changed(f'chown {place.node.uid} {place.path}')

    def set_acl(self, place: Place) -> None:
        user, rights = place.node.acl = self.random.choice(USERS), self.random.choice([0, 5])
        mode = place.node.mode
        entries = [(1, mode >> 6, -1), (2, rights, user), (4, 7, -1), (16, mode >> 3 & 7, -1), (32, mode & 7, -1)]
        os.setxattr(place.path, 'system.posix_acl_access', struct.pack('<I', 2) + b''.join(struct.pack('<HHi', *e) for e in entries))
        if not rights:
            self.model.ever_closed.update(p.node.number for p in walk(place))
        self.changed(f'setfacl u:{user}:{rights} {place.path}')

    def move(self, place: Place, link: bool = False) -> None:
        target = self.random.choice([p for p in self.model.places() if p.node.is_directory and place.node not in p.nodes])
        name = self.unique('name')
        if link:
            os.link(place.path, f'{target.path}/{name}')
        else:
            os.rename(place.path, f'{target.path}/{name}')
        target.node.entries[name] = place.node if link else place.nodes[-2].entries.pop(place.names[-1])
        self.changed(f'{"ln" if link else "mv"} {place.path} {target.path}/{name}')

    def replace(self, place: Place) -> None:
        parent = Place(place.names[:-1], place.nodes[:-1])
        new = self.create(parent, False)
        os.rename(new.path, place.path)
        parent.node.entries[place.names[-1]] = parent.node.entries.pop(new.names[-1])
        self.model.ever_closed.add(place.node.number)
        self.model.replaced[new.node.number] = place.node.number
        self.changed(f'mv {new.path} {place.path}')

    def remove(self, top: Place) -> None:
        for place in reversed(list(walk(top))):
            (os.rmdir if place.node.is_directory else os.unlink)(place.path)
            del place.nodes[-2].entries[place.names[-1]]
            self.changed(f'rm {place.path}')

    def purge(self) -> None:
        path = self.random.choice([p.path for p in self.model.places() if len(p.names) < 2])
        command(0, 'trash', 'purge', path, '--yes')
        for view in self.model.views:
            view.purged = not view.top
        self.changed(f'purge {path}')

    def add_views(self) -> None:
        top = self.random.choice([self.model.places()[0], self.pick(True)])
        label = self.unique('snapshot')
        command(0, 'du', '.')  # recalls leases, so that every change so far has its time
        moment = self.cluster_time()
        command(0, 'snapshot', 'create', top.path, label)
        self.model.add_view(label, top.node)
        self.model.add_view(moment, None)
        del self.model.views[:-VIEWS_KEPT]
        self.changed(f'{label} of {top.path}, and {moment}')

    @staticmethod
    def cluster_time() -> str:
        time.sleep(0.2)  # mounts only estimate the cluster's clock
        now = time.time()
        time.sleep(0.2)
        return f'@{now:.6f}'

    # --- the three ways to read ---

    def by_mount(self, user: int, path: str, listing: bool = False) -> str:
        path = f'{OTHER_MOUNT}/{self.name}/{path}'
        with acting_as(user), contextlib.suppress(PermissionError, FileNotFoundError):
            if listing:
                return ' '.join(os.listdir(path))
            with open(path) as file:
                return file.read()
        return ''

    def by_http(self, user: int, path: str) -> str:
        request = urllib.request.Request(f'{URL}/{self.name}{path[1:]}', headers={'Authorization': 'Bearer ' + os.environ[f'TOKEN_{user}']})
        try:
            with urllib.request.urlopen(request, timeout=120) as response:
                return str(response.read().decode())
        except urllib.error.HTTPError as error:
            self.require(error.code < 500, f'{path}: {error}')
            return ''

    # --- checks ---

    def old_files(self) -> Iterator[tuple[View, Place, Place, str]]:
        """With each current directory whose .snap has the file, and the path through that."""
        today = {place.node.number: place for place in self.model.places()}
        for view in self.model.views:
            for old in view.places:
                numbers = [node.number for node in old.nodes[:-1]]
                for depth, number in enumerate([] if old.node.is_directory else numbers):
                    entered = today.get(number)
                    if entered and (not view.top or (view.top in entered.nodes and view.top.number in numbers[:depth + 1])):
                        yield view, old, entered, '/'.join([entered.path, '.snap', view.label] + old.names[depth:])

    def require_known(self, user: int, output: str, request: str) -> None:
        for word in re.findall(r'(?:text|name)-\d+-', output):
            self.require(word in request or (user, word) in self.model.known, f'{user} learns {word} from {request}')

    def check_reads(self) -> dict[tuple[int, str], str]:
        results = {}
        for view, old, entered, path in self.old_files():
            for user in USERS:
                text = results[user, path] = self.by_mount(user, path)
                self.require_known(user, text, path)
                if why := self.model.why_denied(user, view, old):
                    counts['denied'] += 1
                    self.require(not text, f'{user} reads {path}, but {why}')
                elif entered.readable(user) and self.model.must_allow(user, view, old):
                    counts['allowed'] += 1
                    self.require(text == old.node.text, f'{user} gets "{text}" from {path}')
                if not Place([], old.nodes[:-1]).reachable(user):
                    self.require(not self.by_mount(user, os.path.dirname(path), listing=True), f'{user} lists {path}')
        return results

    def check_commands_and_http(self, by_mount: dict[tuple[int, str], str]) -> None:
        for index, (user, path) in enumerate(self.random.sample(list(by_mount), min(len(by_mount), 20))):
            counts['by command or HTTP'] += 1
            plain, label, rest = re.split(r'/\.snap/([^/]+)', path)
            if index < 3:
                text, at = command(user, 'cat', path), command(user, 'cat', plain + rest, '--at', label)
            else:
                text, at = self.by_http(user, path), self.by_http(user, f'{plain}{rest}?at={label}')
                self.require_known(user, self.by_http(user, os.path.dirname(path) + '/'), path)
            self.require(text == by_mount[user, path], f'{user} gets "{text}" from {path} without a mount')
            self.require_known(user, at, f'{plain}{rest} at {label}')

    def check_trash(self) -> None:
        for user in USERS:
            self.require_known(user, command(user, 'trash', 'ls', '-R', '.'), 'trash ls')
            for place in self.model.places():
                if place.node.is_directory:
                    self.require_known(user, self.by_http(user, place.path + '/?deleted'), place.path + '/?deleted')
            copy = f'{MOUNT}/restored/{self.name}{self.unique("")}'
            command(user, 'trash', 'restore', '.', '--all', '--to', copy)
            for directory, _, names in os.walk(copy):
                for name in names:
                    counts['restored'] += 1
                    with open(f'{directory}/{name}') as file:
                        self.require_known(user, file.read(), 'trash restore')

    def round(self) -> None:
        while sum(place.node.is_directory for place in self.model.places()) < 6:
            self.create(self.random.choice([p for p in self.model.places() if p.node.is_directory and len(p.names) < 2]), True)
        while sum(not place.node.is_directory for place in self.model.places()) < 6:
            self.create(self.pick(True), False)
        self.add_views()
        self.remove(self.pick(False))
        for _ in range(6):
            self.random.choice([
                lambda: self.chmod(self.pick()), lambda: self.chmod(self.pick()), lambda: self.chown(self.pick()),
                lambda: self.set_acl(self.pick()), lambda: self.move(self.pick(True)), lambda: self.move(self.pick(False)),
                lambda: self.move(self.pick(False), link=True), lambda: self.replace(self.pick(False)),
                lambda: self.write(self.pick(False), 'w')])()
        before = self.check_reads()
        self.check_commands_and_http(before)
        self.remove(self.pick(False))
        self.remove(self.pick())
        self.check_trash()
        if self.random.random() < 0.6:
            self.purge()
        for (user, path), text in self.check_reads().items():
            self.require(not text or text == before[user, path], f'deleting has opened {path} to {user}')


def main() -> None:
    os.umask(0)
    os.mkdir(f'{MOUNT}/restored')
    for seed in sys.argv[6:]:
        run = Run(int(seed))
        for _ in range(int(sys.argv[5])):
            run.round()
    print(dict(counts))
    assert counts['allowed'] and counts['denied'], 'the model decided nothing'


main()
