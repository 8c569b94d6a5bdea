#!/usr/bin/env python3
"""untar.py ARCHIVE MOUNT MOUNT [ROUNDS]: how much longer unpacking and syncing takes on the second mount, as for one with `-o recover`.

The mounts take turns, ROUNDS (15) times. Both should belong to one idle cluster, in which the trees stay.
"""
import statistics
import subprocess
import sys
import tempfile
import time


def unpack(archive: str, mount: str) -> float:
    top = tempfile.mkdtemp(dir=mount)
    began = time.monotonic()
    subprocess.run(['tar', '-xf', archive, '-C', top], check=True)
    subprocess.run(['sync', mount], check=True)
    return time.monotonic() - began


def main(archive: str, first: str, second: str, rounds: str = '15') -> None:
    times = [{mount: unpack(archive, mount) for mount in (first, second)[::1 if n % 2 else -1]} for n in range(int(rounds))]
    low, median, high = statistics.quantiles(one[second] / one[first] for one in times)
    print(f'{statistics.median(one[first] for one in times):.2f} s; ratio {median:.3f}, quartiles {low:.3f} to {high:.3f}')


if __name__ == '__main__':
    if len(sys.argv) not in (4, 5):
        sys.exit(__doc__)
    main(*sys.argv[1:])
