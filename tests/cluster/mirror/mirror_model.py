#!/usr/bin/env python3
"""mirror_model.py ROOT SEED ROUNDS: the oracle of model.sh. ROOT has the clusters a, b and c, and their disks.

Each write leaves a uniquely named file in `work`, so a tree shows whose work it has. The oracle looks at the trees before and after each
command, through the mounts, and knows nothing of snapshot identities or of the stream. Its rules:

  1. A command does what the table of states in docs/mirrors.md says.
  2. A successful update, and `promote --planned`, leave none of the source's work out. Another `promote` says so if it does.
  3. Work leaves a directory only if a held snapshot keeps it.
  4. Whatever interrupts a command, the directory has its former contents or the source's.
  5. An `add` that fails before its first copy has begun changes nothing.
  6. A full source updates its mirrors if that frees space.
  7. From wherever a round ends, the documented commands lead to a writable directory and a chain of two exact copies.
"""
import collections
import dataclasses
import errno
import hashlib
import json
import os
import random
import shutil
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
STEPS_PER_ROUND = 130
FAMILIES = 3
RECLAIM_SECONDS = 12  # after which the stores have deleted a block that was freed
UNREADABLE = 'unreadable'
SEALED = ('empty', 'copy', 'incomplete', 'demoted')
VERBS = {'add': 3, 'sync': 4, 'sync --yes': 2, 'sync --full': 1, 'sync --restart': 1, 'verify': 1, 'promote': 2, 'promote --planned': 6,
         'promote --offline': 2, 'demote': 6, 'demote --yes': 3, 'rm': 0.4, 'rm --offline': 0.4}


class Violation(Exception):
    pass


def require(holds, rule, what):
    if not holds:
        raise Violation(f'rule {rule}: {what}')


def dfs(*words, check=False, **options):
    done = subprocess.run(['dfs', *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, **{'timeout': 180, **options})
    if check and done.returncode != 0:
        sys.exit(f'dfs {" ".join(words)}: {done.stderr}')
    return done


def read_table():
    """The rows of the guide's table as (states, commands, sources, action)."""
    with open(f'{HERE}/../../../docs/mirrors.md') as guide:
        text = guide.read().split('| state | command | source |')[1].split('\n\n')[0]
    rows = [[cell.strip().replace('`', '') for cell in line.split('|')[1:5]] for line in text.splitlines()[2:]]
    return [(*(cell.split(', ') for cell in row[:3]), row[3].split(':')[0]) for row in rows]


def describe(path):
    about = os.lstat(path)
    if os.path.isdir(path):
        return about.st_mode, about.st_uid
    try:
        with open(path, 'rb') as file:
            data = file.read(about.st_size if about.st_blocks else 0)
    except OSError as error:
        if error.errno != errno.EIO:
            raise
        return UNREADABLE
    return about.st_mode, about.st_uid, about.st_nlink, about.st_size, about.st_mtime_ns, hashlib.sha1(data).hexdigest()


def read_tree(top):
    def fail(error):
        raise error
    paths = [f'{folder}/{name}' for folder, folders, files in os.walk(top, onerror=fail) for name in folders + files]
    return {os.path.relpath(path, top): describe(path) for path in paths}


def work_in(tree):
    return {name for name in tree if name.startswith('work/')}


def differences(tree, other):
    return sorted(name for name in tree.keys() | other.keys() if tree.get(name) != other.get(name))


@dataclasses.dataclass
class View:
    state: str
    tree: dict  # of an incomplete mirror: its last copy
    settings: dict


class Directory:
    """One of the three directories that may mirror each other."""

    def __init__(self, site, name):
        self.site, self.path = site, f'{site}/mount1/{name}'
        self.url = f'ssh://host{self.path}'
        self.view = View('absent', {}, {})
        self.restored = False  # `dfs load` may have left it with lost or mixed contents
        self.journal = None

    def __str__(self):
        return os.path.basename(self.site)

    def look(self):
        status = dfs('mirror', 'status', self.path, '--json')
        if status.returncode != 0:
            require(status.returncode == 4, 1, status.stderr)
            self.view = View('ordinary', read_tree(self.path), {}) if os.path.isdir(self.path) else View('absent', {}, {})
            return self.view
        record = json.loads(status.stdout)['entries'][0]
        settings = {key: record[key] for key in ('source', 'everySec', 'keep', 'bytesPerSec')}
        if record['state'] == 'demoted':
            self.view = View('demoted', read_tree(self.path), settings)
        elif not record['snapshot']:
            self.view = View('empty', {}, settings)
        elif record['state'] in ('updating', 'interrupted'):
            self.view = View('incomplete', read_tree(f'{self.path}/.snap/{record["snapshot"]}'), settings)
        else:
            self.view = View('copy', read_tree(self.path), settings)
        return self.view

    def snapshots(self):
        listed = dfs('snapshot', 'ls', self.path, '--json')
        return json.loads(listed.stdout)['entries'] if listed.returncode == 0 else []

    def keeps(self, work):
        held = [one['name'] for one in self.snapshots() if one['held'] and not one['name'].startswith('mirror-to-')]
        folders = [f'{self.path}/.snap/{name}/work' for name in held]
        return any(work <= {f'work/{name}' for name in os.listdir(folder)} for folder in folders if os.path.isdir(folder))


def change_files(top, rng, token):
    def put(name, size, offset=0):
        os.makedirs(os.path.dirname(f'{top}/{name}'), exist_ok=True)
        with open(os.open(f'{top}/{name}', os.O_WRONLY | os.O_CREAT, 0o644), 'wb') as file:
            file.seek(offset)
            file.write(rng.randbytes(size))
            file.flush()
            os.fsync(file.fileno())

    if not os.path.exists(f'{top}/db'):
        put('db', 300_000)
    put('db', 8192, 4096 * rng.randrange(70))
    folder, other = rng.sample(['x', 'y', 'z'], 2)
    put(f'{folder}/f{rng.randrange(2)}', rng.randrange(1, 20_000))
    kind = rng.randrange(40)
    if kind < 16:
        shutil.rmtree(f'{top}/{other}', ignore_errors=True)
    if kind < 8:
        os.rename(f'{top}/{folder}', f'{top}/{other}')
    elif kind < 14 and not os.path.exists(f'{top}/{folder}/link'):
        os.link(f'{top}/db', f'{top}/{folder}/link')
    elif kind < 20:
        os.chmod(f'{top}/{folder}', rng.choice([0o700, 0o755]))
    elif kind == 20:  # these count as enough for a checkpoint
        for n in range(17):
            with open(f'{top}/{folder}/hole{n}', 'wb') as file:
                file.truncate(4 << 20)
    put(f'work/{token}', 0)


class Model:
    def __init__(self, root, seed):
        self.root, self.rng, self.table = root, random.Random(seed), read_table()
        self.sites = [f'{root}/{name}' for name in 'abc']
        self.families, self.full, self.serial = [], None, 0
        self.visits, self.violations = collections.Counter(), []
        self.trees_seen, self.set_aside = [], set()
        for site in self.sites:
            dfs('keep', f'{site}/mount1', '--days', '0', check=True)

    # --- what happens ---

    def new_family(self):
        self.serial += 1
        family, journal = [Directory(site, f'd{self.serial}') for site in self.sites], []
        for one in family:
            one.journal = journal
        first, second, _ = sorted(self.rng.sample(family, 3), key=lambda one: one.site == self.full)
        os.mkdir(first.path)
        self.write(first)
        self.command(second, 'add', first)
        return family

    def write(self, directory):
        self.serial += 1
        directory.journal.append(f'{directory}: write {self.serial}')
        try:
            change_files(directory.path, random.Random(self.rng.random()), self.serial)
        except OSError as error:
            require(directory.site == self.full or (directory.restored and error.errno == errno.EIO), 7, f'a write fails: {error}')
        directory.look()

    def command(self, directory, verb, source, fault=None):
        name, *flags = verb.split()
        words = {'add': [source and source.url, directory.path], 'demote': [directory.path, source and source.url]}.get(name)
        words = words + ['--no-timer', '--keep', str(self.rng.randint(1, 3))] if words else [directory.path]
        ssh, timeout = os.environ['DFS_SSH'], 180
        if fault == 'unreachable':
            ssh = 'false'
        elif fault == 'killed early':
            timeout = self.rng.uniform(0.01, 0.08)
        elif fault:
            action = 'end' if fault == 'cut' else "'kill -9 $PARENT'"
            ssh = f'python3 {HERE}/../lib/stream_fault.py frame:{self.rng.choice([1, 2, self.rng.randrange(3, 25), 50])} {action} {ssh}'
        try:
            done = dfs('mirror', name, *words, *flags, env={**os.environ, 'DFS_SSH': ssh}, timeout=timeout)
        except subprocess.TimeoutExpired:
            require(fault == 'killed early', 7, f'{verb} hangs')
            done = subprocess.CompletedProcess([], -9, '', '')
        if done.returncode < 0:
            time.sleep(0.2)  # for its last request
        before, said = directory.view.state, (done.stdout + done.stderr).replace(self.root, '').strip()
        directory.journal.append(f'{directory} ({before}): {verb}, source {source}, fault {fault}: exit {done.returncode}: {said[-400:]}')
        directory.look()
        return done.returncode, said

    def fill(self, site):
        self.full = site
        subprocess.run(['fallocate', '-l', '600M', f'{site}-disk/filler'], stderr=subprocess.DEVNULL, check=False)
        self.await_space(site, False)

    def free(self):
        os.remove(f'{self.full}-disk/filler')
        self.await_space(self.full, True)
        self.full = None

    def await_space(self, site, wanted):
        os.makedirs(f'{site}/mount1/probe', exist_ok=True)
        for _ in range(600):
            name = f'probe{time.time_ns()}'
            if (dfs('snapshot', 'create', f'{site}/mount1/probe', name).returncode == 0) == wanted:
                return
            time.sleep(0.1)
        sys.exit(f'{site} does not notice its free space')

    def load(self, site, dump):
        dfs('dev', 'down', '--root', site, check=True)
        shutil.rmtree(f'{site}/name1')
        dfs('load', dump, '--data', f'{site}/name1', '--yes', check=True)
        dfs('dev', 'up', '--root', site, check=True)
        self.await_space(site, True)
        for directory in (one for family in self.families for one in family if one.site == site):
            directory.journal.append(f'{directory}: dfs load')
            directory.restored = True
            directory.look()

    # --- the rules ---

    def documented(self, before, verb, source):
        """The actions that the table allows. The oracle does not know which snapshots two directories share."""
        state = 'ordinary' if before.state == 'absent' else before.state
        command = verb if verb == 'promote --planned' else verb.split()[0]
        kinds = {None: ['unreached'], 'absent': ['unreached'], 'ordinary': ['writable'], 'empty': ['empty'], 'demoted': ['demoted']}.get(
            source and source.state, ['mirror', 'empty'])
        if source and source.state in SEALED and state == 'demoted':
            kinds = kinds + ['contained'] * (work_in(source.tree) <= work_in(before.tree)) + ['unrelated'] * (source.state != 'demoted')
        return {next(action for states, commands, sources, action in self.table
                     if state in states and command in commands and {kind, 'any'} & set(sources)) for kind in kinds}

    def check_table(self, before, after, verb, source, code):
        """For a command that nothing has disturbed."""
        if before.state in ('absent', 'ordinary') and verb.split()[0] in ('add', 'demote'):
            if (verb == 'add' and before.tree) or (verb != 'add' and before.state == 'absent'):
                return require(code != 0 and after == before, 1, 'it is not refused')
            before = View('empty' if verb == 'add' else 'demoted', before.tree, {})
        actions = self.documented(before, verb, None if '--offline' in verb else source)
        if code == 0:
            seen = {'ordinary': {'unseal', 'update and unseal'}, 'copy': {'update'}, 'demoted': {'wait'}}.get(after.state, set())
        else:
            seen = {'refuse'}
            if code == 8 and '--yes' not in verb:  # it has diverged, or has no snapshot in common
                seen |= {'update', 'update and unseal'}
            if source and source.state == 'incomplete':
                seen |= {'update'}
        require(actions & seen, 1, f'the table says {sorted(actions)}, but it exits with {code} and is {after.state}')

    def check_contents(self, directory, before, verb, source, code, said):
        after, theirs = directory.view, source.view.tree if source else {}
        is_updated = code == 0 and after.state == 'copy' and verb != 'verify'
        missing = work_in(theirs) - work_in(after.tree)
        if is_updated or (code == 0 and verb == 'promote --planned'):
            require(not missing, 2, f'it succeeds without {sorted(missing)}')
        if code == 0 and verb == 'promote --planned':
            require(source and source.view.state in SEALED, 2, 'both sides are writable')
        if code == 0 and verb == 'promote' and missing:
            require('not here' in said or 'not reached' in said, 2, f'it is silent about {sorted(missing)}')
        if is_updated:
            require(source.restored or after.tree == theirs, 2, f'it succeeds, but differs in {differences(after.tree, theirs)}')
            directory.restored = source.restored and after.tree != theirs
        lost = work_in(before.tree) - work_in(after.tree)
        require(lost <= self.set_aside or directory.keeps(lost - self.set_aside), 3, f'{sorted(lost)} is in no held snapshot')
        self.set_aside |= lost  # its mirrors follow it in that
        if not directory.restored and not (source and source.restored):
            # A resumed update brings an earlier state of the source, and diverged contents give way to a common one.
            known = after.tree in (before.tree, theirs) or (code != 0 and after.tree in self.trees_seen)
            require(known, 4, f'it has neither its own contents nor the source\'s: {differences(after.tree, before.tree)}')

    def step(self, family, directory, verb, source, fault):
        before = directory.view
        self.trees_seen += [one.view.tree for one in family if one.view.tree not in self.trees_seen]
        copies = [one['name'] for one in directory.snapshots()] if verb == 'add' else []
        holds_data = source and source.site == self.full and any(
            one['name'].startswith('mirror-to-') and one['heldBytes'] for one in source.snapshots())
        code, said = self.command(directory, verb, source, fault)
        self.check_contents(directory, before, verb, source, code, said)
        require(not (holds_data and 'less than a tenth' in said), 6, 'the source keeps deleted data, and refuses the update')
        is_disturbed = fault not in (None, 'unreachable') or self.full in (directory.site, source and source.site)
        is_damaged = directory.restored or (source and source.restored)
        is_refused = code in (4, 5, 8) or fault == 'unreachable' or 'no complete copy' in said or 'less than a tenth' in said
        if verb == 'add' and code > 0 and is_refused and before.settings.get('source') != source.url:
            require((directory.view.state, directory.view.settings) == (before.state, before.settings), 5, 'it has changed the directory')
            require({name for name in copies if 'tmp' not in name} <= {one['name'] for one in directory.snapshots()}, 5, 'copies are gone')
        if verb == 'verify':
            require(directory.view == before and (is_damaged or 'differs' not in said), 2, 'the copy is not exact')
        elif not is_disturbed and not (is_damaged and code != 0):
            self.check_table(before, directory.view, verb, None if fault or not source else source.view, code)

    def way_out(self, family):
        first, second, third = self.rng.sample(family, 3)
        if first.view.state in SEALED:
            code, _ = self.command(first, 'rm --offline' if first.view.state == 'empty' else 'promote --offline', None)
            require(code in (0, 3) and first.view.state == 'ordinary', 7, 'it does not become writable')
        os.makedirs(first.path, exist_ok=True)
        if first.restored:  # its files are replaced, as from a backup
            for name in (name for name in first.view.tree if os.path.isfile(f'{first.path}/{name}') and not name.startswith('work/')):
                os.remove(f'{first.path}/{name}')
            first.restored = False
        self.write(first)
        for source, directory in ((first, second), (second, third)):
            before, verb = directory.view, 'add' if directory.view.state == 'absent' else 'demote --yes'
            code, said = self.command(directory, verb, source)
            require(code == 0 and directory.view.state == 'copy', 7, 'it does not follow its source')
            self.check_contents(directory, before, verb, source, code, said)

    # --- the sequence ---

    def choose(self):
        """Prefers a verb in a situation in which it has seldom run."""
        choices, weights = [], []
        for family in self.families:
            for directory in family:
                own = directory.view
                for verb, weight in VERBS.items():
                    names_source = verb.split()[0] in ('add', 'demote')
                    sources = [one for one in family if one is not directory and (names_source or one.url == own.settings.get('source'))]
                    for source in sources or [None]:
                        theirs = source.view if source else View(None, {}, {})
                        situation = (verb, own.state, theirs.state, bool(work_in(theirs.tree) - work_in(own.tree)), directory.restored)
                        is_dull = not source or theirs.state == 'absent' or (own.state, verb) == ('ordinary', 'add') or (
                            own.state == 'absent' and verb != 'add')
                        is_pair = source and (theirs.settings.get('source') == directory.url or own.settings.get('source') == source.url)
                        choices.append((situation, family, directory, verb, source))
                        weights.append(weight * (0.02 if is_dull else 3 if is_pair else 1) / (1 + self.visits[situation]) ** 2)
        situation, *choice = self.rng.choices(choices, weights)[0]
        self.visits[situation] += 1
        return choice

    def attempt(self, family, action, *arguments):
        """After a violation the run goes on with other directories, so that one fault hides no other."""
        try:
            action(*arguments)
        except (Violation, OSError) as violation:
            print('\n  '.join([f'VIOLATION of {violation}, after', *family[0].journal[-12:]]), flush=True)
            self.violations.append(str(violation))
            self.families[self.families.index(family)] = self.new_family()

    def steps(self, count):
        for _ in range(count):
            family, *choice = self.choose()
            fault = self.rng.choice(['unreachable', 'cut', 'killed', 'killed', 'killed early'] + [None] * 17)
            self.attempt(family, self.step, family, *choice, fault)
            for directory in family:
                if family in self.families and directory.view.state == 'ordinary' and self.rng.random() < 0.6:
                    self.attempt(family, self.write, directory)

    def round(self):
        self.families, self.trees_seen = [self.new_family() for _ in range(FAMILIES)], []
        victim, dump = self.rng.choice(self.sites), f'{self.root}/dump{self.serial}'
        self.steps(STEPS_PER_ROUND // 10)
        dfs('dump', dump, '--root', victim, check=True)
        self.steps(STEPS_PER_ROUND * 3 // 10)
        freed = time.monotonic()
        self.fill(self.rng.choice(self.sites))
        self.steps(STEPS_PER_ROUND // 10)
        self.free()
        self.steps(STEPS_PER_ROUND * 3 // 10)
        time.sleep(max(0, freed + RECLAIM_SECONDS - time.monotonic()))
        self.load(victim, dump)
        self.steps(STEPS_PER_ROUND * 2 // 10)
        for family in list(self.families):
            self.attempt(family, self.way_out, family)


def main():
    root, seed, rounds = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
    model = Model(root, seed)
    for _ in range(rounds):
        model.round()
    print(f'seed {seed}: {sum(model.visits.values())} commands in {len(model.visits)} situations, {len(model.violations)} violations')
    sys.exit(1 if model.violations else 0)


if __name__ == '__main__':
    main()
