"""Puts at least 16 MiB into the directory that is named like one of the functions, in that function's way."""
import mmap
import os
import sys

BLOCK = b'x' * (4 << 20)
UNNAMED = os.O_TMPFILE | os.O_RDWR


def clones():
    source = os.open('clones/f', os.O_CREAT | os.O_RDWR)
    os.write(source, BLOCK)
    for _ in range(3):
        copy = os.open('clones', UNNAMED)
        os.copy_file_range(source, copy, len(BLOCK), 0)
        os.pwrite(copy, BLOCK, 0)
        os.fsync(copy)


def linked():
    fd = os.open('.', UNNAMED)
    os.link(f'/proc/self/fd/{fd}', 'f', dst_dir_fd=os.open('linked', os.O_RDONLY))
    for _ in range(4):
        os.write(fd, BLOCK)


def mapped(blocks=20):
    fd = os.open('mapped/f', os.O_CREAT | os.O_RDWR)
    os.ftruncate(fd, blocks * len(BLOCK))
    with mmap.mmap(fd, 0) as pages:
        pages.write(blocks * BLOCK)
    os.fsync(fd)


globals()[sys.argv[1]](*map(int, sys.argv[2:]))
