"""pause.py DIR COMMAND...: the longest pause, in ms, that a program sees when the command causes a fault.

The program makes a file in DIR, writes 4 KiB, syncs and removes it, over and over. It ends when the command has ended and two seconds
have passed without a slow step. With BLOCKS=N in the environment it writes to N blocks, and so to several chains.
"""
import os
import subprocess
import sys
import time

SLOW = 0.1
CALM = 2
BLOCKS = int(os.environ.get('BLOCKS', 1))


def step(path):
    start = time.monotonic()
    file = os.open(path, os.O_WRONLY | os.O_CREAT)
    for block in range(BLOCKS):
        os.pwrite(file, bytes(4096), block << 22)
    os.fsync(file)
    os.close(file)
    os.unlink(path)
    return time.monotonic() - start


def main():
    path = f'{sys.argv[1]}/pause{os.getpid()}'
    for _ in range(20):
        step(path)
    fault = subprocess.Popen(sys.argv[2:], stdout=subprocess.DEVNULL)
    longest, calm_since = 0, time.monotonic()
    while time.monotonic() < calm_since + CALM:
        took = step(path)
        longest = max(longest, took)
        if took > SLOW or fault.poll() is None:
            calm_since = time.monotonic()
    print(round(longest * 1000))
    return fault.wait()


sys.exit(main())
