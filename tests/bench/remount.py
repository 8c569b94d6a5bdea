#!/usr/bin/env python3
"""remount.py MOUNT [FILES]: how long `dfs remount` stalls a program, with FILES (100,000) cached files and 1,000 open ones.

`dfs` must be in PATH. The pause is the longest step of a loop that writes to the open files and looks up a new name. If the mount has
`-o recover=5` or more, it is then killed five times: that pause lasts until an open file was read and written, and a name created.
"""
import json
import os
import pathlib
import resource
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time


def pause(mount: str, top: pathlib.Path, descriptors: list[int]) -> float:
    longest, steps, steps_after = 0.0, 0, 0
    with subprocess.Popen(['dfs', 'remount', mount], stdout=subprocess.DEVNULL) as command:
        while steps_after < 100:
            began = time.monotonic()
            os.pwrite(descriptors[steps % len(descriptors)], b'x', 0)
            (top / str(began)).exists()
            longest = max(longest, time.monotonic() - began)
            steps += 1
            steps_after += command.poll() is not None
    if command.returncode != 0:
        sys.exit('the remount has failed')
    return longest


def note(mount: str) -> dict:
    return json.loads(pathlib.Path(f'/run/dfs/mounts/{os.stat(mount).st_dev}.json').read_text())


def crash_pause(mount: str, top: pathlib.Path, descriptors: list[int]) -> float:
    subprocess.run(['sync', mount], check=True)
    pid = note(mount)['pid']
    began = time.monotonic()
    os.kill(pid, signal.SIGKILL)
    (top / str(began)).exists()
    os.pwrite(descriptors[0], os.pread(descriptors[1], 1, 0), 0)
    (top / str(began)).touch()
    return time.monotonic() - began


def report(what: str, pauses: list[float]) -> None:
    print(f'{what}, s: first {pauses[0]:.2f}, median {statistics.median(pauses):.2f}, longest {max(pauses):.2f}')


def main(mount: str, count: str = '100000') -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (2048, 2048))
    top = pathlib.Path(tempfile.mkdtemp(dir=mount))
    files = [top / str(n // 1000) / str(n) for n in range(int(count))]
    for file in files[::1000]:
        file.parent.mkdir()
    for file in files:
        os.mknod(file)
    descriptors = [os.open(file, os.O_RDWR) for file in files[:1000]]
    report('pause', [pause(mount, top, descriptors) for _ in range(5)])
    if any(word.startswith('recover=') for word in note(mount)['words']):
        report('pause after a crash', [crash_pause(mount, top, descriptors) for _ in range(5)])
    for descriptor in descriptors:
        os.close(descriptor)
    shutil.rmtree(top)


if __name__ == '__main__':
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    main(*sys.argv[1:])
