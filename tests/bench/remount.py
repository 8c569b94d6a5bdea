#!/usr/bin/env python3
"""remount.py MOUNT [FILES]: how long `dfs remount` stalls a program, with FILES (100,000) cached files and 1,000 open ones.

`dfs` must be in PATH. The pause is the longest step of a loop that writes to the open files and looks up a new name.
"""
import os
import pathlib
import resource
import shutil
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


def main(mount: str, count: str = '100000') -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (2048, 2048))
    top = pathlib.Path(tempfile.mkdtemp(dir=mount))
    files = [top / str(n // 1000) / str(n) for n in range(int(count))]
    for file in files[::1000]:
        file.parent.mkdir()
    for file in files:
        os.mknod(file)
    descriptors = [os.open(file, os.O_RDWR) for file in files[:1000]]
    pauses = [pause(mount, top, descriptors) for _ in range(5)]
    print(f'pause, s: first {pauses[0]:.2f}, median {statistics.median(pauses):.2f}, longest {max(pauses):.2f}')
    for descriptor in descriptors:
        os.close(descriptor)
    shutil.rmtree(top)


if __name__ == '__main__':
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    main(*sys.argv[1:])
