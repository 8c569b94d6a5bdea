#!/usr/bin/env python3
"""stream_fault.py PLACE ACTION COMMAND...: runs COMMAND and passes its output on, with a fault at PLACE.

PLACE is a number of bytes, or `frame:N`: after N frames of a mirror's stream, and a moment for the receiver to apply them.
Or it is `last`: after all steps of an update, in place of the message that ends them.
ACTION is `end`, `stall`, `flip` (damages one byte), or a shell command, which finds the pid of our parent in $PARENT.
"""
import os
import select
import signal
import subprocess
import sys
import time

END_OF_STEPS = 12  # `end` in the union of MirrorMessage, whose tag follows the root pointer


def forward(data):
    while data:  # ssh makes the socket non-blocking, which is its input and our output
        select.select([], [1], [])
        data = data[os.write(1, data):]


def pass_bytes(stream, count, sink=forward):
    passed = b''
    while len(passed) < count:
        data = stream.read(min(count - len(passed), 1 << 16))
        if not data:
            sys.exit()
        sink(data)
        passed += data
    return passed


def pass_frames(stream, count):
    pass_bytes(stream, len('DFS mirror 1\n'))
    for _ in range(count):
        pass_bytes(stream, int.from_bytes(pass_bytes(stream, 16)[:8], 'little'))
    time.sleep(0.1)


def pass_steps(stream):
    """Drops the message that ends them."""
    pass_bytes(stream, len('DFS mirror 1\n'))
    while True:
        frame = bytearray()
        head = pass_bytes(stream, 16, frame.extend)
        message = pass_bytes(stream, int.from_bytes(head[:8], 'little'), frame.extend)
        if int.from_bytes(message[8:10], 'little') == END_OF_STEPS:
            return
        forward(frame)


def main():
    place, action = sys.argv[1:3]
    child = subprocess.Popen(sys.argv[3:], stdout=subprocess.PIPE, bufsize=0)
    if place.startswith('frame:'):
        pass_frames(child.stdout, int(place.removeprefix('frame:')))
    elif place == 'last':
        pass_steps(child.stdout)
    else:
        pass_bytes(child.stdout, int(place))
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
