"""A cluster whose machines can lose power.

A server machine has one drive (drive.cc) with a real file system, and its own /run/dfs and boot id. The client machine is this process:
it must be the only user of its mount and network namespaces. All waits are bounded, and end with a Failure.
"""
import contextlib
import json
import os
import shutil
import signal
import subprocess
import threading
import time
import uuid
from pathlib import Path

BUILD = Path(os.environ['DFS_BUILD']).resolve()
BOOT_ID = '/proc/sys/kernel/random/boot_id'
DRIVE_BYTES = 2 << 30
MKFS = {
    'ext4': 'mkfs.ext4 -q -F -b 4096 -m 0 -N 20000 -J size=16 -E lazy_itable_init=0',
    'xfs': 'mkfs.xfs -q -s size=4096',
    'btrfs': 'mkfs.btrfs -q',
}
PATIENCE_SECONDS = 180


class Failure(Exception):
    pass


class LastingFailure(Failure):
    """Waiting does not help."""


def run(*command, allowed=(0,)):
    """Returns its output."""
    try:
        done = subprocess.run([*map(str, command)], capture_output=True, text=True, timeout=PATIENCE_SECONDS, stdin=subprocess.DEVNULL)
    except subprocess.TimeoutExpired as error:
        raise Failure(str(error)) from None
    if done.returncode not in allowed:
        raise Failure(f'{" ".join(done.args)} exits with {done.returncode}:\n{done.stdout}{done.stderr}')
    return done.stdout


def within(seconds, condition, interval=0.01):
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            return False
        time.sleep(interval)
    return True


def wait_until(what, condition, interval=0.01):
    if not within(PATIENCE_SECONDS, condition, interval):
        raise Failure(f'waited in vain until {what}')


def retry(action, interval=0.5):
    """Until it raises no Failure."""
    end = time.monotonic() + PATIENCE_SECONDS
    while True:
        try:
            return action()
        except Failure as failure:
            if isinstance(failure, LastingFailure) or time.monotonic() > end:
                raise
        time.sleep(interval)


def bounded(what, action):
    """For calls on a mount, which wait for their servers without a limit."""
    outcome = {}

    def attempt():
        try:
            outcome['value'] = action()
        except Exception as error:
            outcome['error'] = error
    thread = threading.Thread(target=attempt, daemon=True)
    thread.start()
    thread.join(PATIENCE_SECONDS)
    if 'value' not in outcome:
        raise Failure(f'{what}: {outcome.get("error", "it hangs")}')
    return outcome['value']


def mount_tmpfs(path):
    os.makedirs(path, exist_ok=True)
    run('mount', '-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', path)


def is_mounted(path):
    return f' {path} ' in Path('/proc/self/mountinfo').read_text()


class Drive:
    def __init__(self, folder, file_system, seed):
        self.file, self.path, self.file_system = folder / 'drive', folder / 'disk', file_system
        self.device = self.syncer = None
        image = folder / 'image'
        self.path.mkdir()
        self.file.touch()
        image.touch()
        os.truncate(image, DRIVE_BYTES)
        run(*MKFS[file_system].split(), image)
        self.process = subprocess.Popen([BUILD / 'tests/dfs_test_drive', image, self.file, str(seed)],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.tell('status')

    def tell(self, *words):
        """A command of drive.cc. Returns the drive's state."""
        print(*words, file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def mount(self):
        self.device = run('losetup', '--find', '--show', '--direct-io=on', '--sector-size', 4096, self.file).strip()
        with open(self.device, 'rb'):
            run('losetup', '--detach', self.device)  # takes effect when its last user has gone
            run('mount', '-t', self.file_system, self.device, self.path)

    def begin_write_back(self):
        """Of the page cache, as the kernel may at any time."""
        self.syncer = subprocess.Popen(['sync', '--file-system', self.path], stdin=subprocess.DEVNULL)

    def unmount(self):
        """Afterwards the kernel has cached nothing of it."""
        def is_detached():
            try:
                return Path(f'/sys/block/{Path(self.device).name}/loop/backing_file').read_text().strip() != str(self.file)
            except OSError:
                return True
        if self.syncer:
            self.syncer.wait()
        retry(lambda: run('umount', self.path), 0.05)
        wait_until(f'{self.device} is detached', is_detached)
        self.device = None

    def remove(self):
        if self.process.poll() is None and not self.tell('cut', 0)['on']:
            self.tell('release')
        if is_mounted(self.path):
            self.unmount()
        self.process.stdin.close()
        self.process.wait()


class Daemon:
    def __init__(self, machine, name, command):
        self.machine, self.name, self.command = machine, name, command
        self.data = machine.drive.path / name
        self.process = None

    def start(self, *options):
        enter = f'mount --bind "$0/run" /run/dfs && mount --bind "$0/boot_id" {BOOT_ID} && exec "$@"'
        with open(self.machine.logs / f'{self.name}.log', 'a') as log:
            self.process = subprocess.Popen(
                ['unshare', '--mount', '--propagation', 'slave', 'sh', '-c', enter, self.machine.folder, *self.command, *options,
                 '--data', self.data, '--config', '/dev/null'], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def runs(self):
        return self.process is not None and self.process.poll() is None

    def send(self, number):
        if self.process is not None:
            self.process.send_signal(number)

    def await_exit(self):
        wait_until(f'{self.name} exits', lambda: not self.runs())
        self.process = None

    def stop(self):
        self.send(signal.SIGTERM)
        self.await_exit()


class Machine:
    def __init__(self, folder, logs, file_system, seed):
        folder.mkdir()
        self.folder, self.logs, self.name = folder, logs, folder.name
        self.drive = Drive(folder, file_system, seed)
        self.daemons = []

    def boot(self):
        """Starts no daemon."""
        shutil.rmtree(self.folder / 'run', ignore_errors=True)
        (self.folder / 'run').mkdir()
        (self.folder / 'boot_id').write_text(f'{uuid.uuid4()}\n')
        self.drive.mount()

    def start(self):
        for daemon in self.daemons:
            daemon.start()

    def shut_down(self):
        for daemon in reversed(self.daemons):
            daemon.stop()
        self.drive.unmount()


class Mount:
    def __init__(self, cluster, name):
        self.cluster, self.path = cluster, cluster.root / name
        self.path.mkdir()
        self.process = None

    def start(self):
        with open(self.cluster.logs / f'{self.path.name}.log', 'a') as log:
            self.process = subprocess.Popen(
                [BUILD / 'fuse-client/dfs-mount', self.path, '-f', '--config', '/dev/null', '-o', 'norecover',
                 '--nameserver', self.cluster.addresses()],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_until(f'{self.path.name} is mounted', lambda: is_mounted(self.path) or self.process.poll() is not None)
        if self.process.poll() is not None:
            raise Failure(f'{self.path.name} exits with {self.process.returncode}')

    def stop(self):
        self.process.terminate()
        wait_until(f'{self.path.name} exits', lambda: self.process.poll() is not None)
        self.process = None

    def kill(self):
        """Its guard first, which would tell the name server."""
        if self.process is None:
            return
        for pid in run('pgrep', '-P', self.process.pid, allowed=(0, 1)).split():
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(pid), signal.SIGKILL)
        self.process.kill()
        if is_mounted(self.path):
            run('umount', '--force', '--lazy', '--no-canonicalize', '--internal-only', self.path)
        self.process.wait()
        self.process = None


class Cluster:
    """A context manager. Add machines and daemons; then `create`, or put data on the drives and start the machines."""

    def __init__(self, root, file_system, seed):
        self.root, self.file_system, self.seed = root, file_system, seed
        self.logs = root / 'log'
        self.machines, self.name_servers, self.stores = [], [], []
        self.name_addresses, self.store_pages = [], []
        self.logs.mkdir(parents=True)
        os.environ.update(DFS_KEYS=str(root / 'keys'), DFS_STATE_DIR=str(root / 'state'))
        run('ip', 'link', 'set', 'lo', 'up')
        mount_tmpfs(root / 'machines')
        run('mount', '--make-shared', root / 'machines')  # an unmount must reach the daemons of the other machines
        (root / 'boot_id').touch()
        run('mount', '--bind', root / 'boot_id', BOOT_ID)
        self.boot_client()
        self.mount, self.fresh_mount = Mount(self, 'mount'), Mount(self, 'fresh-mount')

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.mount.kill()
        self.fresh_mount.kill()
        for daemon in self.daemons():
            daemon.send(signal.SIGKILL)
        for machine in self.machines:
            machine.drive.remove()

    def daemons(self):
        return self.name_servers + self.stores

    def addresses(self):
        return ','.join(self.name_addresses)

    def add_machine(self):
        number = len(self.machines) + 1
        machine = Machine(self.root / f'machines/machine{number}', self.logs, self.file_system, self.seed * 10 + number)
        self.machines.append(machine)
        machine.boot()
        return machine

    def add_name_servers(self, machines, addresses=None):
        self.name_addresses = addresses or [f'127.0.0.1:{7401 + i}' for i in range(len(machines))]
        for number, (machine, address) in enumerate(zip(machines, self.name_addresses), 1):
            command = [BUILD / 'nameserver/dfs-nameserver', '--id', f'name{number}', '--listen', address,
                       '--http', f'127.0.0.1:{7480 + number}']
            self.name_servers.append(Daemon(machine, f'name{number}', command))
            machine.daemons.append(self.name_servers[-1])

    def add_stores(self, machines):
        for number, machine in enumerate(machines, 1):
            self.store_pages.append(f'127.0.0.1:{7490 + number}')
            command = [BUILD / 'storaged/dfs-storaged', '--name', f'store{number}', '--host', machine.name,
                       '--nameserver', self.addresses(), '--listen', f'127.0.0.1:{7410 + number}', '--http', self.store_pages[-1]]
            self.stores.append(Daemon(machine, f'store{number}', command))
            machine.daemons.append(self.stores[-1])

    def create(self, replicas, secure=True):
        self.name_servers[0].start('--create', '--replicas', str(replicas), '--nodes-expected', str(len(self.stores)),
                                   *['--closed'] * secure)
        retry(self.status, 0.2)
        for store in self.stores:
            store.start()
        for count, daemon in enumerate(self.name_servers[1:], 2):
            daemon.start('--join', self.name_addresses[0])
            time.sleep(0.3)
            wait_until(f'{daemon.name} has joined', lambda: len(retry(self.status)['nameservers']) == count, 0.3)
        self.await_health()
        self.mount.start()

    def boot_client(self):
        (self.root / 'boot_id').write_text(f'{uuid.uuid4()}\n')
        mount_tmpfs('/run/dfs')

    def cut_power(self, machines, keep_percent=0, client=False, inspect=lambda machine: None):
        """They stay off. Returns how many pages are lost.

        keep_percent: of the pages in their drives' caches. inspect: sees each machine's files as its daemons have last seen them.
        """
        before = sum(machine.drive.tell('cut', 0)['lostPages'] for machine in machines)
        daemons = [daemon for machine in machines for daemon in machine.daemons]
        self.require_running()
        for daemon in daemons:
            daemon.send(signal.SIGKILL)
        if client:
            self.mount.kill()
        for machine in machines:
            machine.drive.tell('release')
        for daemon in daemons:
            daemon.await_exit()
        for machine in machines:
            inspect(machine)
            machine.drive.unmount()
        return sum(machine.drive.tell('restore', keep_percent)['lostPages'] for machine in machines) - before

    def require_running(self):
        for name, process in ('the mount', self.mount.process), *((daemon.name, daemon.process) for daemon in self.daemons()):
            if process is not None and process.poll() is not None:
                raise LastingFailure(f'{name} has exited with {process.returncode}')

    def dfs(self, *arguments, allowed=(0,)):
        return run(BUILD / 'tools/dfs', *arguments, '--nameserver', self.addresses(), allowed=allowed)

    def status(self):
        return json.loads(self.dfs('status', '--json'))

    def await_health(self):
        """Also until all have reported: a failure counts against health only once it is detected."""
        def require():
            self.require_running()
            status = self.status()
            online = [member for member in status['nameservers'] + status['stores'] if member['state'] == 'online']
            chains, group = status['chains'], status.get('group') or {'voters': 1}
            if status['health']['state'] != 'ok' or len(online) != len(self.daemons()) or not 0 < chains['full'] == chains['total'] or \
                    group['voters'] != len(self.name_servers):
                raise Failure(f'health does not become ok: {len(online)} daemons online, chains {chains}, {status["health"]}')
        retry(require, 0.7)

    def await_clean_fsck(self):
        def require():
            self.require_running()
            report = json.loads(self.dfs('fsck', '--json', '--verbose', allowed=(0, 4)))
            if report['errors'] or report['warnings']:
                raise (LastingFailure if report['errors'] else Failure)(f'fsck is not clean: {report}')
        retry(require, 2)

    @contextlib.contextmanager
    def without_caches(self):
        """Yields the path of a new mount."""
        self.fresh_mount.start()
        yield self.fresh_mount.path
        self.fresh_mount.stop()

    def ends_of_logs(self):
        return ''.join(f'== {log.name}\n' + ''.join(log.read_text(errors='replace').splitlines(True)[-8:])
                       for log in sorted(self.logs.glob('*.log')))
