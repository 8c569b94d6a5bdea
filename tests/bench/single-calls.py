#!/usr/bin/env python3
"""Times loops of one small call each, and a copy by reference: tests/bench/single-calls.py DIRECTORY

Prints a table with the medians of three rounds. DIRECTORY may be on any file system, and needs 1 GiB.
"""
import fcntl
import os
import statistics
import subprocess
import sys
import tempfile
import time

LINE = b"x" * 79 + b"\n"
APPEND = os.O_WRONLY | os.O_CREAT | os.O_APPEND


def rate(call):
    """Calls per second, over one second."""
    began, count = time.monotonic(), 0
    while (elapsed := time.monotonic() - began) < 1:
        call()
        count += 1
    return count / elapsed


def milliseconds(*command):
    began = time.monotonic()
    subprocess.run(command, check=True)
    return (time.monotonic() - began) * 1000


def appends():
    def reopened():
        fd = os.open("reopened", APPEND)
        os.write(fd, LINE)
        os.close(fd)

    with os.fdopen(os.open("log", APPEND), "ab", buffering=0) as log:
        yield "80-byte appends, per second", rate(lambda: log.write(LINE))
        os.fsync(log)
        yield "the same after an fsync", rate(lambda: log.write(LINE))
    yield "the same, opened and closed for each", rate(reopened)


def locks():
    with open("locked", "wb") as file:
        yield "fcntl lock and unlock, per second", rate(lambda: [fcntl.lockf(file, how, 10) for how in (fcntl.LOCK_EX, fcntl.LOCK_UN)])
        yield "flock lock and unlock, per second", rate(lambda: [fcntl.flock(file, how) for how in (fcntl.LOCK_EX, fcntl.LOCK_UN)])


def copies():
    with open("big", "wb") as file:
        file.write(os.urandom(1 << 20) * 256)
        file.flush()
        os.fsync(file)
    yield "`cp` of 256 MiB, ms", milliseconds("cp", "big", "copy")
    yield "`dd conv=fsync` of the same, ms", milliseconds("dd", "if=big", "of=bytes", "bs=1M", "conv=fsync", "status=none")
    with open("big", "rb", buffering=0) as file:
        file.read(65536)
        for size in (512, 4096, 65536):
            yield f"cached reads of {size} bytes, per second", rate(lambda: os.pread(file.fileno(), size, 0))


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    top, figures = os.path.abspath(sys.argv[1]), {}
    for _ in range(3):
        with tempfile.TemporaryDirectory(dir=top) as work:
            os.chdir(work)
            for name, value in [*appends(), *locks(), *copies()]:
                figures.setdefault(name, []).append(value)
            os.chdir(top)
    for name, values in figures.items():
        print(f"| {name} | {statistics.median(values):.0f} |")


if __name__ == "__main__":
    main()
