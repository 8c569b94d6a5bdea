"""Nights of random changes and of backups with random faults, each followed by a restore that is compared with backup_model.

  backup_nights.py RESTIC-BACKUP RESTIC ROOT MOUNT NIGHTS SEED...

Faults are injected by a wrapper around restic: before, during or after one of its calls. All findings are printed, not only the first.
"""
import base64
import contextlib
import hashlib
import json
import os
import random
import re
import shlex
import shutil
import subprocess
import sys
import time
from pathlib import Path

from backup_model import Record, Tree, dfs, differences, scan, settings_in

KEPT = 2
PASSWORD = 'a long phrase'
WRAPPER = '''#!/bin/bash
. "$WORK/plan"
echo >> "$WORK/calls"
[[ $call = files && $* = backup*" -- "* || $call = $(wc -l < "$WORK/calls") ]] || exec "$RESTIC" "$@"
session=$(ps -o sid= $$ | xargs)
case $moment in
  before) fault; exec "$RESTIC" "$@" ;;
  after) "$RESTIC" "$@"; code=$?; fault; exit $code ;;
  *) { flock 9; (sleep "$moment"; fault) & } 9> "$WORK/pending" &> /dev/null < /dev/null; exec "$RESTIC" "$@" ;;
esac
'''
FAULTS_OF_READING = {  # at the call that reads the files
    'the mount is killed': 'for run in $(pgrep -s "$session" -x dfs); do pkill -KILL -P "$run" -x dfs-mount; done',
    'the directory is moved': 'mv "$ABOVE" "$ABOVE.aside"; ls "$ABOVE"; mv "$ABOVE.aside" "$ABOVE"',
    'the link is changed': 'ln -sfn "$WORK/decoy" "$WORK/link"',
    'a path is too long': ':',
}
FAULTS_OF_ANY_CALL = {
    'all is killed': 'kill -KILL -- "-$session"',
    'all is stopped': 'kill -TERM -- "-$session"',
    'dfs is killed': 'pkill -KILL -s "$session" -x dfs',
    'restic is killed': 'kill -KILL $$',
}
CALLS = 9  # of restic, in a run


def cheapen_key(repository: Path, master_key: bytes) -> None:
    """Replaces restic's key file by one with a trivial scrypt cost, which would otherwise be most of this test's time."""
    def aes(cipher: str, key: bytes, data: bytes, *options: str) -> bytes:
        return subprocess.check_output(['openssl', 'enc', cipher, '-K', key.hex(), '-nopad', *options], input=data)

    salt, nonce = os.urandom(64), os.urandom(16)
    key = hashlib.scrypt(PASSWORD.encode(), salt=salt, n=2, r=1, p=1, dklen=64)
    sealed = aes('-aes-256-ctr', key[:32], master_key, '-iv', nonce.hex())
    mac, r = 0, int.from_bytes(key[48:], 'little') & 0x0ffffffc0ffffffc0ffffffc0fffffff  # Poly1305-AES
    for at in range(0, len(sealed), 16):
        mac = (mac + int.from_bytes(sealed[at:at + 16] + b'\1', 'little')) * r % (2**130 - 5)
    mac = (mac + int.from_bytes(aes('-aes-128-ecb', key[32:48], nonce), 'little')) % 2**128
    data = nonce + sealed + mac.to_bytes(16, 'little')
    text = json.dumps({'kdf': 'scrypt', 'N': 2, 'r': 1, 'p': 1, 'salt': base64.b64encode(salt).decode(),
                       'data': base64.b64encode(data).decode()}).encode()
    for old in list((repository / 'keys').iterdir()):
        old.unlink()
    (repository / 'keys' / hashlib.sha256(text).hexdigest()).write_bytes(text)


class Site:
    def __init__(self, script: str, restic: str, root: Path, mount: Path, seed: int):
        self.script, self.restic, self.mount, self.seed, self.rng = script, restic, mount, seed, random.Random(seed)
        self.name, self.work, self.top = f'usb{seed}', root / f'work{seed}', mount / f'above{seed}' / 'our "home" & é'
        self.tree = Tree(self.top, self.rng)
        self.records: list[Record] = []  # by night
        self.safe = -1  # the latest night that is known to be in the repository
        self.findings, self.story = 0, ''
        for directory in 'bin', 'tmp', 'other', f'decoy/{self.top.name}':
            (self.work / directory).mkdir(parents=True)
        (self.work / 'bin/restic').write_text(WRAPPER)
        (self.work / 'bin/restic').chmod(0o755)
        link = self.work / 'link'
        self.directory, self.link_target = [(self.top, self.top), (link, self.top), (link / self.top.name, self.top.parent)][seed % 3]
        link.symlink_to(self.link_target)
        self.env = dict(os.environ, PATH=f'{self.work}/bin:{os.environ["PATH"]}', TMPDIR=f'{self.work}/tmp', WORK=str(self.work),
                        ABOVE=str(self.top.parent), RESTIC=restic, DFS_BACKUP_CONFIG_DIR=str(self.work),
                        RESTIC_CACHE_DIR=f'{self.work}/cache')
        self.repository = {'RESTIC_PASSWORD': PASSWORD, 'RESTIC_REPOSITORY': f'{self.work}/repository'}
        lines = [f'{key}={shlex.quote(value)}' for key, value in {'DIRECTORY': str(self.directory), **self.repository}.items()]
        (self.work / f'backup-{self.name}.conf').write_text('\n'.join([*lines, f'KEEP=(--keep-last {KEPT})\n']))
        self.plan()
        template = root / 'empty-repository'
        if not template.exists():
            self.plain('init', '--repo', str(template))
            cheapen_key(template, self.plain('cat', 'masterkey', '--repo', str(template)).encode())
        shutil.copytree(template, self.work / 'repository')

    def expect(self, holds: object, finding: str) -> None:
        if not holds:
            self.findings += 1
            print(f'WRONG: seed {self.seed}, night {len(self.records) - 1} ({self.story}): {finding}', flush=True)

    def plan(self, call: object = 0, moment: object = '', fault: str = ':') -> None:
        (self.work / 'plan').write_text(f'call={call} moment={moment}\nfault() {{ touch "$WORK/struck"; {fault}; }}\n')
        for name in 'calls', 'struck':
            (self.work / name).unlink(missing_ok=True)

    def plain(self, *words: str) -> str:
        return subprocess.check_output([self.restic, '--no-lock', *words], env=self.env | self.repository, text=True)

    def run(self, *words: object) -> tuple[int, str]:
        """The script. It returns once all that it has started is gone, since that holds the pipe."""
        done = subprocess.run([self.script, self.name, *map(str, words)], env=self.env, start_new_session=True, timeout=120,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors='replace')
        return done.returncode, done.stdout

    def reports_success_within(self, seconds: float) -> bool:
        """Ages are whole seconds, but the snapshot of the run before is more than a second older."""
        jobs = json.loads(dfs('status', self.mount, '--json')).get('backupJobs', [])
        return any(job['name'] == self.name and job['succeeded'] and job['ageSec'] <= seconds for job in jobs)

    def begin_night(self, story: str) -> int:
        self.story = story
        self.tree.pass_a_day(len(self.records))
        self.records.append(self.tree.record())
        return len(self.records) - 1

    def night_of_an_older_version(self) -> None:
        night = self.begin_night('an older version')
        backup = [self.restic, 'backup', '--quiet', '--host', 'dfs', '--tag', self.name]
        env = self.env | self.repository
        subprocess.run([*backup, '--stdin', '--stdin-filename', 'dfs-settings.sh'], input=dfs('settings', self.top).encode(), env=env,
                       check=True)
        subprocess.run([*backup, self.directory], env=env, check=True)
        if self.directory.is_symlink():
            self.expect(self.run('restore-all', self.mount / 'nothing')[0] == 4, 'a backup of only a link is taken')
        else:
            self.safe = night
            self.check_restore_all()

    def night(self, fault: str) -> None:
        call = 'files' if fault in FAULTS_OF_READING else self.rng.randint(1, CALLS)
        moment = self.rng.choice(['before', 'after', round(self.rng.uniform(0, 0.4), 3)])
        night = self.begin_night(f'{fault}, at call {call}, {moment}' if fault else 'no fault')
        if fault:
            self.plan(call, moment, (FAULTS_OF_READING | FAULTS_OF_ANY_CALL)[fault])
        if fault == 'a path is too long':
            self.tree.bury()
        began = time.monotonic()
        code, said = self.run()
        self.expect(code == 0 or (self.work / 'struck').exists(), f'it fails for no reason: {said[-500:]}')
        subprocess.run(['flock', self.work / 'pending', 'true'], check=True)  # the fault may outlast the run
        self.plan()
        (self.work / 'link').unlink()
        (self.work / 'link').symlink_to(self.link_target)
        if fault == 'a path is too long':
            self.tree.unbury()
            self.expect(code != 0, 'it succeeds without a file')
        if code == 0 or self.reports_success_within(time.monotonic() - began):
            self.safe = night
        self.check_latest()
        if code == 0:
            self.check_expiry()
        print(f'seed {self.seed}, night {night} ({self.story}): exit code {code}, the latest backup is of night {self.safe}', flush=True)

    def check_files(self, top: Path, earliest: int) -> int:
        found = scan(top)
        night = int(found['night'].data) if 'night' in found else -1
        wrong = differences(self.records[night].inodes, found)
        self.expect(not wrong, f'a restore succeeds with {len(wrong)} wrong or missing entries: {wrong[:4]}')
        self.expect(wrong or night >= earliest, f'night {night} is restored, but night {earliest} had succeeded')
        return night

    def check_latest(self) -> None:
        snapshots = json.loads(self.plain('snapshots', '--json', '--tag', self.name))
        paths = [one['paths'][0] for one in snapshots if one['paths'] != ['/dfs-settings.sh']]
        if self.safe < 0 and len(paths) <= 1:  # only the link that an older version has saved
            return
        target = self.work / 'restored'
        code, said = self.run('restore', 'latest', '--tag', self.name, '--path', paths[-1], '--target', target, '--no-lock')
        self.expect(code == 0, f'the restore fails: {said[-500:]}')
        self.safe = max(self.safe, self.check_files(Path(f'{target}{paths[-1]}'), self.safe))
        shutil.rmtree(target, ignore_errors=True)

    def check_restore_all(self) -> None:
        target = self.mount / f'restored{self.seed}-{len(self.records)}'
        code, said = self.run('restore-all', target)
        self.expect(code == 0, f'restore-all fails: {said[-500:]}')
        if code != 0:
            return
        night = self.check_files(target, self.safe)
        self.expect(settings_in(dfs('settings', target)) == self.records[night].settings, f'the settings are not of night {night}')
        when, snapshot = re.findall(r'restored the files and settings of (\S+ \S+) \((\w+)\)', said)[0]
        named = json.loads(self.plain('snapshots', '--json', snapshot))[0]
        self.expect(named['time'].startswith(when.replace(' ', 'T')), 'it names another time')
        self.expect(self.plain('dump', snapshot, named['paths'][0] + '/night') == str(night), 'it names another night')

    def check_expiry(self) -> None:
        snapshots = json.loads(self.plain('snapshots', '--json'))
        files = [one for one in snapshots if one['paths'] != ['/dfs-settings.sh']]
        self.expect(len(files) <= KEPT and len(snapshots) == 2 * len(files), f'{len(snapshots)} snapshots stay, {len(files)} with files')

    def night_without_changes(self) -> None:
        self.story = 'no changes, but another mount'
        with contextlib.ExitStack() as mounts:
            for _ in range(8):
                subprocess.run(['mount', '-t', 'tmpfs', 'none', self.work / 'other'], check=True)
                mounts.callback(lambda: subprocess.check_call(['umount', self.work / 'other']))
            code, said = self.run()
        unmodified = re.search(r'Dirs:.* (\d+) unmodified', said)
        self.expect(code == 0 and unmodified and int(unmodified[1]) >= 12, f'directories are stored again: {unmodified and unmodified[0]}')
        self.check_expiry()
        self.expect(len(json.loads(self.plain('snapshots', '--json'))) >= 2 * KEPT, 'too few backups stay')
        self.plain('check')


def main() -> int:
    script, restic, root, mount, nights, *seeds = sys.argv[1:]
    faults = [fault for pair in zip(FAULTS_OF_READING, FAULTS_OF_ANY_CALL) for fault in pair]
    findings = 0
    for seed in map(int, seeds):
        site = Site(script, restic, Path(root), Path(mount), seed)
        site.night_of_an_older_version()
        turn = [faults[(seed * int(nights) + n) % len(faults)] for n in range(int(nights))]  # so that a few seeds have them all
        for fault in site.rng.sample(turn, len(turn)):
            if site.safe < 0 or (len(turn) > len(faults) and site.rng.random() < 0.3):
                site.night('')
            site.night(fault)
        site.check_restore_all()
        site.night('')
        site.night_without_changes()
        findings += site.findings
    return 1 if findings else 0


if __name__ == '__main__':
    sys.exit(main())
