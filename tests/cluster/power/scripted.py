"""Single faults of a drive under a real kernel. Each script of this folder that runs one says what it claims."""
import os
import sys
import threading
import time
from pathlib import Path

from machines import Cluster, Failure, bounded, retry, wait_until, within
from model import data_of

MARK = 'doomed'  # in the names or contents whose writes fail


def save(mount, files):
    for name, contents in files.items():
        with open(mount / name, 'wb') as file:
            file.write(contents)
            file.flush()
            os.fsync(file.fileno())
    sync_directory(mount)


def sync_directory(path):
    fd = os.open(path, os.O_RDONLY)
    try:
        os.fsync(fd)
    finally:
        os.close(fd)


class Saver(threading.Thread):
    """Saves files one by one, and keeps those for which no call has failed."""

    def __init__(self, mount, files):
        super().__init__(daemon=True)
        self.mount, self.files, self.synced = mount, files, {}
        self.start()

    def run(self):
        for name, contents in self.files.items():
            try:
                save(self.mount, {name: contents})
                self.synced[name] = contents
            except OSError as error:
                print(f'saving {name}: {error}')

    def result(self):
        bounded('saving files', self.join)
        return self.synced


def require_files(cluster, files, when):
    with cluster.without_caches() as mount:
        for name, contents in files.items():
            if bounded(f'reading {name} {when}', (mount / name).read_bytes) != contents:
                raise Failure(f'{name} is not as it was synced {when}')


def build(cluster, stores):
    """Each daemon gets its own machine, so that a fault hits it alone. Returns the files that it has synced."""
    cluster.add_name_servers([cluster.add_machine()])
    cluster.add_stores([cluster.add_machine() for _ in range(stores)])
    cluster.create(replicas=stores)
    files = {'first': data_of('first', 1_000_000)}
    bounded('saving the first file', lambda: save(cluster.mount.path, files))
    return files


def reboot_cleanly(cluster):
    cluster.mount.stop()
    for machine in reversed(cluster.machines):
        machine.shut_down()
    for machine in cluster.machines:
        machine.boot()
        machine.start()
    cluster.await_health()
    cluster.mount.start()


def save_through_failed_writes(cluster, daemon, failures, files):
    """Restarts the daemon without a reboot, so the page cache still has what the drive has refused. Returns the synced files."""
    drive = daemon.machine.drive
    drive.tell('fail', failures, MARK)
    saver = Saver(cluster.mount.path, files)
    wait_until('a write has failed', lambda: drive.tell('status')['failedWrites'])
    within(3, lambda: not daemon.runs())  # it may exit, or stay out of service
    drive.tell('fail', 0)
    daemon.stop()
    daemon.start()
    synced = saver.result()
    later = {f'after-{daemon.name}': data_of(daemon.name, 100_000)}
    retry(lambda: bounded('saving a file after the restart', lambda: save(cluster.mount.path, later)))  # it may report earlier losses
    cluster.await_health()
    return synced | later


def failed_write_of_a_name_server(cluster):
    files = build(cluster, stores=1)
    # A long attribute fills pages of the log that no later entry writes again.
    name_server, path = cluster.name_servers[0], cluster.mount.path / 'first'
    name_server.machine.drive.tell('fail', 1, MARK)
    bounded('setting an attribute', lambda: os.setxattr(path, 'user.note', MARK.encode() * 5000))
    files |= save_through_failed_writes(cluster, name_server, 1, {f'file{i}': data_of(i, 5000) for i in range(5)})
    reboot_cleanly(cluster)
    require_files(cluster, files, 'after the reboot')
    cluster.await_clean_fsck()


def failed_write_of_a_store(cluster):
    files = build(cluster, stores=2)
    for number, (store, other) in enumerate((cluster.stores, cluster.stores[::-1])):
        batch = {f'file{number}-{i}': f'{MARK} {number} {i}\n'.encode() * 12_000 for i in range(12)}
        files |= save_through_failed_writes(cluster, store, 1000, batch)
        reboot_cleanly(cluster)
        other.stop()
        require_files(cluster, files, f'from {store.name} alone')
        other.start()
        cluster.await_health()
    cluster.await_clean_fsck()


def dropped_flush(cluster):
    files = build(cluster, stores=2)
    reboot_cleanly(cluster)  # the overwrite is to be all that the stores' logs have
    faulty, sound = cluster.stores
    faulty.machine.drive.tell('drop-flushes')
    change = data_of('change', 20_000)

    def overwrite():
        with open(cluster.mount.path / 'first', 'r+b') as file:
            os.pwrite(file.fileno(), change, 50_000)
            os.fsync(file.fileno())
    bounded('overwriting', overwrite)
    files['first'] = files['first'][:50_000] + change + files['first'][70_000:]
    if not faulty.machine.drive.tell('status')['droppedFlushes']:
        raise Failure('the drive has got no flush')

    cluster.mount.stop()
    cluster.cut_power(cluster.machines)
    for machine in cluster.machines:
        if machine is sound.machine:
            time.sleep(30)
        machine.boot()
        machine.start()
    cluster.await_health()
    require_files(cluster, files, 'after the power cut')
    for store, other in (faulty, sound), (sound, faulty):
        other.stop()
        require_files(cluster, files, f'from {store.name} alone')
        other.start()
        cluster.await_health()
    cluster.await_clean_fsck()


def main(root, scenario, file_system):
    with Cluster(Path(root) / file_system, file_system, seed=1) as cluster:
        try:
            globals()[scenario](cluster)
        except Failure as failure:
            print(f'{cluster.ends_of_logs()}FAILED on {file_system}: {failure}')
            return 1
    return 0


if __name__ == '__main__':
    sys.exit(main(*sys.argv[1:]))
