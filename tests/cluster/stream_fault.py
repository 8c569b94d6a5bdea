#!/usr/bin/env python3
"""stream_fault.py OFFSET ACTION COMMAND...: runs COMMAND and passes its output on, with a fault after OFFSET bytes.

ACTION is `end`, `stall`, `flip` (damages one byte), or a shell command, which finds the pid of our parent in $PARENT.
"""
import os
import select
import signal
import subprocess
import sys


def main():
    left, action = int(sys.argv[1]), sys.argv[2]
    child = subprocess.Popen(sys.argv[3:], stdout=subprocess.PIPE, bufsize=0)

    def forward(data):
        while data:  # ssh makes the socket non-blocking, which is its input and our output
            select.select([], [1], [])
            data = data[os.write(1, data):]

    while left > 0 and (data := child.stdout.read(min(left, 1 << 16))):
        forward(data)
        left -= len(data)
    if left > 0:
        return
    if action == 'end':
        child.kill()
        return
    if action == 'stall':
        signal.pause()
    elif action == 'flip':
        forward(bytes(byte ^ 1 for byte in child.stdout.read(1)))
    else:
        subprocess.run(action, shell=True, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                       env={**os.environ, 'PARENT': str(os.getppid())}, check=False)
    while data := child.stdout.read(1 << 16):
        forward(data)


if __name__ == '__main__':
    main()
