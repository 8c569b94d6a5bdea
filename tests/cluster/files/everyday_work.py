"""everyday_work.py FUNCTION ARGUMENT...: the trees and the programs of everyday-work.sh."""
import ctypes
import importlib
import os
import py_compile
import random
import struct
import sys
import time

DAY = 86400
PACKAGES, MODULES, IMPORTED = 6, 60, 45


def write(path: str, text: str) -> None:
    with open(path, 'w') as file:
        file.write(text)


def create_files(directory: str, count: str) -> None:
    os.mkdir(directory)
    for i in range(int(count)):
        write(f'{directory}/f{i}', f'{i:100}')


def make_tree(directory: str, width: int, depth: int, files: int) -> None:
    os.mkdir(directory)
    for i in range(files):
        write(f'{directory}/f{i}', '')
    for i in range(width if depth else 0):
        make_tree(f'{directory}/d{i}', width, depth - 1, files)


def make_packages_and_flat(top: str) -> None:
    """Mixed and in random order, so that neighbouring inode numbers say nothing about what is imported next."""
    sources = {f'{top}/python/p{package}/m{module}.py': f'VALUE = "{package}.{module} " * 100'
               for package in range(PACKAGES) for module in range(MODULES)}
    sources.update({f'{top}/python/p{package}/__init__.py': '' for package in range(PACKAGES)})
    modes = {f'{top}/flat/{i}': 0o600 | i % 0o100 for i in range(5000)}
    paths = [*sources, *modes]
    random.Random(1).shuffle(paths)
    for directory in sorted({os.path.dirname(path) for path in paths}):
        os.makedirs(directory)
    for path in paths:
        if path in modes:
            os.mknod(path, modes[path])
        else:
            write(path, sources[path])
            py_compile.compile(path, doraise=True)


def make_unread(tree: str) -> None:
    for directory, _, files in os.walk(tree, topdown=False):
        for path in *(f'{directory}/{name}' for name in files), directory:
            os.utime(path, ns=(time.time_ns() - 2 * DAY * 10**9, os.stat(path).st_mtime_ns))


def make(top: str) -> None:
    for name in 'found', 'summed':
        make_tree(f'{top}/{name}', 7, 3, 1)
        make_unread(f'{top}/{name}')
    create_files(f'{top}/archived', '200')
    make_unread(f'{top}/archived')
    make_tree(f'{top}/removed', 5, 3, 0)
    for directory, _, _ in os.walk(f'{top}/removed'):
        for name in 'ab':
            write(f'{directory}/{name}', 'x' * 100)
    os.mkdir(f'{top}/links')
    for i in range(200):
        os.symlink(f'target{i}', f'{top}/links/{i}')
    make_packages_and_flat(top)


def were_read(model: str, mount: str, tree: str, kind: str) -> None:
    """Fails unless all those of the tree have today's access time. The names come from the model, since a listing would set it."""
    for directory, _, files in os.walk(f'{model}/{tree}'):
        for path in [directory] if kind == 'directories' else [f'{directory}/{name}' for name in files]:
            if os.stat(mount + path[len(model):]).st_atime < time.time() - DAY:
                sys.exit(1)


def list_and_stat(directory: str) -> None:
    """With a buffer of 4 KiB, the size of every READDIR request before Linux 6.16."""
    libc, page = ctypes.CDLL(None, use_errno=True), ctypes.create_string_buffer(4096)
    fd = os.open(directory, os.O_RDONLY)
    while size := libc.getdents64(fd, page, len(page)):
        assert size > 0, os.strerror(ctypes.get_errno())
        entries = page.raw[:size]
        while entries:  # struct linux_dirent64
            name = entries[19:entries.index(0, 19)].decode()
            if name not in ('.', '..'):
                print(name, oct(os.lstat(f'{directory}/{name}').st_mode))
            entries = entries[struct.unpack_from('H', entries, 16)[0]:]


def statfs_loop(mount: str) -> None:
    for _ in range(1000):
        space = os.statvfs(mount)
        assert 0 < space.f_bavail <= space.f_bfree < space.f_blocks, space


def import_modules(top: str) -> None:
    sys.path.insert(0, top)
    sys.dont_write_bytecode = True
    chance = random.Random(2)
    names = [f'p{package}.m{module}' for package in range(PACKAGES) for module in chance.sample(range(MODULES), IMPORTED)]
    chance.shuffle(names)
    for name in names:
        print(name, importlib.import_module(name).VALUE)


if __name__ == '__main__':
    globals()[sys.argv[1]](*sys.argv[2:])
