"""loss_model.py ROOT STEPS SEED...: the oracle of losses.sh. ROOT has the clusters a and b.

A directory has files under three policies, one of them cold, and a mirror. Bytes on the disks of both sites are destroyed. The oracle keeps
what was written, and learns what is lost only by reading. Its rules:

  1. A file has bytes that were written, whole, or cannot be read.
  2. A command that exits with 0 has copied every file. One that exits with 3 names those that it has not, and has copied the others.
  3. A command leaves out only what cannot be read at its source, and replaces no readable file for that.
  4. A planned switch loses nothing, or is refused and changes nothing.
  5. A backup with a lost file fails. A restored one has its files where their policies want them, and its schedules under their owners.
"""
import collections
import errno
import glob
import json
import os
import random
import shutil
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
FOLDERS = {'plain': [], 'double': ['--replicas', '2'], 'cold': ['--cold', '2+1', '--after', '1s']}
VERBS = {'write': 8, 'rename': 3, 'remove': 1, 'damage': 5, 'snapshot': 2, 'sync': 6, 'interrupted_sync': 2, 'switch': 1.5, 'roll_back': 2,
         'restore': 2, 'replace_lost': 2, 'back_up': 0.4}
OWNER = 1501


def run(*words, **options):
    return subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120,
                          **options)


def dfs(*words):
    done = run('dfs', *words)
    assert done.returncode == 0, (words, done.stdout)
    return done.stdout


def read(path):
    """None: it cannot be read. Past all caches."""
    if os.path.islink(path):
        return None
    try:
        with open(os.open(path, os.O_RDONLY | os.O_DIRECT), 'rb', buffering=0) as file:
            return file.readall()
    except OSError as error:
        if error.errno != errno.EIO:
            raise
        return None


def read_tree(top):
    return {f'{folder}/{name}': read(f'{top}/{folder}/{name}') for folder in FOLDERS for name in os.listdir(f'{top}/{folder}')}


def readable(tree):
    return {name: data for name, data in tree.items() if data is not None}


def remove_tree(top):
    dfs('snapshot', 'schedule', f'{top}/plain', '--off')
    for folder in top, f'{top}/plain':
        for snapshot in map(os.path.basename, glob.glob(f'{folder}/.snap/*')):
            dfs('snapshot', 'release', folder, snapshot)
            dfs('snapshot', 'rm', folder, snapshot, '--force')
    shutil.rmtree(top)


class Model:
    def __init__(self, root, seed):
        self.root, self.seed, self.rng = root, seed, random.Random(seed)
        self.source, self.mirror = (f'{root}/{site}/mount1/d{seed}' for site in 'ab')
        self.written, self.snapshots, self.serial = set(), [], 0
        self.counts = collections.Counter()
        for folder, policy in FOLDERS.items():
            os.makedirs(f'{self.source}/{folder}')
            if policy:
                dfs('policy', 'set', f'{self.source}/{folder}', *policy, '--yes')
        os.chown(f'{self.source}/plain', OWNER, OWNER)
        dfs('snapshot', 'schedule', f'{self.source}/plain', '--every', '7d', '--keep', '1', '--owner', str(OWNER))
        for _ in range(9):
            self.write()
        dfs('mirror', 'add', f'ssh://host{self.source}', self.mirror, '--no-timer', '--keep', '2')

    def tree(self, top):
        tree = read_tree(top)
        wrong = [name for name, data in readable(tree).items() if data not in self.written]
        assert not wrong, f'rule 1: {top} has wrong bytes in {wrong}'
        return tree

    def command(self, *words, **options):
        done = run(*words, **options)
        print(f'  {" ".join(words)}: exit {done.returncode}\n{done.stdout}'.replace(self.root, '').rstrip(), flush=True)
        return done

    def free_name(self):
        self.serial += 1
        return f'{self.rng.choice(list(FOLDERS))}/f{self.serial}_'

    # --- what users and disks do ---

    def put(self, name, data, offset=0, old=b''):
        self.written.add(old[:offset] + data + old[offset + len(data):])
        with open(os.open(f'{self.source}/{name}', os.O_WRONLY | os.O_CREAT, 0o644), 'wb') as file:
            file.seek(offset)
            file.write(data)
            file.flush()
            os.fsync(file.fileno())

    def write(self):
        files = readable(self.tree(self.source))
        if len(files) < 9 or self.rng.random() < 0.2:
            return self.put(self.free_name(), self.rng.randbytes(self.rng.choice([300_000, 300_000, 4_500_000])))
        name = self.rng.choice(sorted(files))
        self.put(name, self.rng.randbytes(8192), self.rng.randrange(len(files[name]) // 4096) * 4096, files[name])

    def rename(self):
        old, new = self.rng.choice(sorted(self.tree(self.source))), self.free_name()
        try:
            if self.rng.random() < 0.3:
                os.link(f'{self.source}/{old}', f'{self.source}/{os.path.dirname(old)}/{os.path.basename(new)}')
            elif os.stat(f'{self.source}/{old}').st_nlink == 1:  # no copy can have links between two policies
                os.rename(f'{self.source}/{old}', f'{self.source}/{new}')
        except OSError as error:
            assert error.errno == errno.EXDEV, error

    def remove(self):
        names = sorted(self.tree(self.source))
        if len(names) > 6:
            os.remove(f'{self.source}/{self.rng.choice(names)}')

    def replace_lost(self):
        for name, data in self.tree(self.source).items():
            if data is None:
                os.remove(f'{self.source}/{name}')
                self.put(name, self.rng.randbytes(300_000))

    def damage(self):
        """Destroys one piece of a file on all disks of its site. A cold file survives that."""
        top = self.rng.choice([self.source, self.source, self.mirror])
        if self.last_copy()[1]:
            top = self.source  # half an update cannot be read
        files = readable(self.tree(top))
        if not files:
            return
        name = self.rng.choice(sorted(files))
        offset = self.rng.randrange(len(files[name]) // 4096) * 4096
        piece = files[name][offset:offset + 64]
        for path in glob.glob(os.path.normpath(f'{top}/../../store?/segments/*')):
            with open(path, 'r+b', buffering=0) as file:
                self.overwrite(file.fileno(), piece)
        for snapshot in glob.glob(f'{top}/.snap/*'):
            read_tree(snapshot)  # a store finds damage only where it is read
        if read(f'{top}/{name}') is None:
            print(f'  {top}/{name} is lost'.replace(self.root, ''))
            self.counts['files lost'] += 1
            deadline = time.monotonic() + 60
            while name not in run('dfs', 'lost', 'ls', top).stdout and os.stat(f'{top}/{name}').st_nlink == 1:
                assert time.monotonic() < deadline, 'the loss is not listed'
                time.sleep(0.2)
        time.sleep(1.5)  # for the store's next report

    @staticmethod
    def overwrite(fd, piece):
        end = 0
        while True:
            try:
                start = os.lseek(fd, end, os.SEEK_DATA)
            except OSError:
                return
            end = os.lseek(fd, start, os.SEEK_HOLE)
            data = os.pread(fd, end - start, start)
            at = data.find(piece)
            while at >= 0:
                os.pwrite(fd, bytes(len(piece)), start + at)
                at = data.find(piece, at + 1)

    def snapshot(self):
        self.serial += 1
        dfs('snapshot', 'create', self.source, f's{self.serial}')
        self.snapshots.append(f's{self.serial}')
        if len(self.snapshots) > 2:
            dfs('snapshot', 'rm', self.source, self.snapshots.pop(0))

    # --- the commands, and their rules ---

    def check_copy(self, done, wanted, before, after):
        assert done.returncode in (0, 3), 'rule 2: it fails'
        self.counts[f'exit {done.returncode}'] += 1
        for name, data in wanted.items():
            if data is not None:
                assert after.get(name) == data, f'rule 2: {name} was not copied'
            elif after.get(name) is None:
                assert done.returncode == 3 and name in done.stdout, f'rule 2: {name} is not named'
                assert before.get(name) is None, f'rule 3: {name} was readable'
        assert done.returncode == 0 or None in wanted.values(), 'rule 3: nothing is lost'

    def last_copy(self):
        status = json.loads(dfs('mirror', 'status', self.mirror, '--json'))['entries'][0]
        tree = self.tree(f'{self.mirror}/.snap/{status["snapshot"]}') if status['snapshot'] else {}
        return tree, status['state'] in ('updating', 'interrupted')

    def sync(self):
        if self.last_copy()[1]:
            assert self.command('dfs', 'mirror', 'sync', self.mirror).returncode in (0, 3), 'rule 2: it cannot be resumed'
        before, wanted = self.tree(self.mirror), self.tree(self.source)
        done = self.command('dfs', 'mirror', 'sync', self.mirror)
        after = self.tree(self.mirror)
        self.check_copy(done, wanted, before, after)
        assert sorted(after) == sorted(wanted) == sorted(self.last_copy()[0]), 'rule 2: it has other names'
        assert sorted(os.listdir(self.mirror)) == sorted(FOLDERS), 'rule 2: something was left behind'
        if None not in wanted.values():
            assert self.command('dfs', 'mirror', 'verify', self.mirror).returncode == 0, 'rule 2: the copy is not exact'

    def interrupted_sync(self):
        action = self.rng.choice(['end', "'kill -9 $PARENT'"])
        ssh = f'python3 {HERE}/../lib/stream_fault.py frame:{self.rng.randrange(2, 14)} {action} {os.environ["DFS_SSH"]}'
        self.command('dfs', 'mirror', 'sync', self.mirror, env={**os.environ, 'DFS_SSH': ssh})
        time.sleep(0.2)  # for its last request
        self.last_copy()

    def switch(self):
        wanted = self.tree(self.source)
        self.command('dfs', 'mirror', 'demote', self.source, f'ssh://host{self.mirror}', '--no-timer', '--keep', '2').check_returncode()
        done = self.command('dfs', 'mirror', 'promote', self.mirror, '--planned')
        if done.returncode != 0:
            self.counts['switches refused'] += 1
            assert done.returncode == 8 and None in wanted.values(), 'rule 4: it is refused for no reason'
            assert run('mkdir', f'{self.mirror}/new').returncode != 0, 'rule 4: it is writable'
            assert self.command('dfs', 'mirror', 'promote', self.source, '--offline').returncode in (0, 3)
            assert self.tree(self.source) == wanted, 'rule 4: the source has changed'
            return
        self.counts['switches'] += 1
        after = self.tree(self.mirror)
        assert None not in after.values() and sorted(after) == sorted(wanted), 'rule 4: files are missing'
        assert readable(wanted).items() <= after.items(), 'rule 4: files differ'
        self.source, self.mirror, self.snapshots = self.mirror, self.source, []
        self.sync()

    def roll_back(self):
        if self.snapshots:
            name = self.rng.choice(self.snapshots)
            before, wanted = self.tree(self.source), self.tree(f'{self.source}/.snap/{name}')
            done = self.command('dfs', 'snapshot', 'restore', self.source, name)
            self.check_copy(done, wanted, before, self.tree(self.source))

    def restore(self):
        if self.snapshots:
            name, folder = self.rng.choice(self.snapshots), self.rng.choice(list(FOLDERS))
            before = self.tree(self.source)
            wanted = {path: data for path, data in self.tree(f'{self.source}/.snap/{name}').items() if path.startswith(folder)}
            done = self.command('dfs', 'restore', f'{self.source}/{folder}', '--at', name)
            self.check_copy(done, wanted, before, self.tree(self.source))

    def back_up(self):
        work, wanted = f'{self.root}/backup{self.seed}', self.tree(self.source)
        env = {**os.environ, 'DFS_BACKUP_CONFIG_DIR': work, 'RESTIC_CACHE_DIR': f'{work}/cache'}
        is_first = not os.path.exists(work)
        os.makedirs(work, exist_ok=True)
        with open(f'{work}/backup-usb.conf', 'w') as config:
            # Unchanged files are read again: the repository may have a good copy of one that is lost by now.
            config.write(f'DIRECTORY={self.source}\nRESTIC_PASSWORD=phrase\nRESTIC_REPOSITORY={work}/restic\nBACKUP_OPTIONS=(--force)\n')
        if is_first:
            run('restic-backup', 'usb', 'init', env=env).check_returncode()
        done = self.command('restic-backup', 'usb', env=env)
        lost = [name for name, data in wanted.items() if data is None]
        assert (done.returncode != 0) == bool(lost) and all(name in done.stdout for name in lost), 'rule 5: a loss is not reported'
        if lost:
            return
        self.counts['backups restored'] += 1
        target = f'{os.path.dirname(self.source)}/restored{self.seed}'
        self.command('restic-backup', 'usb', 'restore-all', target, env=env).check_returncode()
        assert self.tree(target) == wanted, 'rule 5: the files differ'
        assert dfs('settings', target) == dfs('settings', self.source), 'rule 5: the settings differ'
        plan = json.loads(run('sh', '-c', f'dfs policy apply {target} --json 2> /dev/null').stdout)
        assert plan['entries'][0]['files'] == 0, 'rule 5: files are misplaced'
        remove_tree(target)

    def play(self, steps):
        for verb in [*self.rng.choices(list(VERBS), list(VERBS.values()), k=steps), 'replace_lost', 'sync', 'back_up', 'switch']:
            print(f'seed {self.seed}: {verb}', flush=True)
            getattr(self, verb)()
        print(f'seed {self.seed}: passed with {dict(self.counts)}')
        dfs('mirror', 'rm', self.mirror, '--offline')
        remove_tree(self.source)
        remove_tree(self.mirror)


if __name__ == '__main__':
    for one in sys.argv[3:]:
        Model(sys.argv[1], int(one)).play(int(sys.argv[2]))
