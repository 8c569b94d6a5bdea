#!/bin/bash
# What reads through the kernel fetch: page faults little, a snapshot's files nothing the second time (F14). Neither these caches nor
# read-ahead (M10) show old bytes.
. "$(dirname "$0")/../lib.sh"
up --stores 1 --mounts 2 --replicas 1

python3 - "$DFS" "$M1" "$M2" <<'P' || fail "reads cost too much, or are wrong"
import fcntl, json, mmap, os, pathlib, subprocess, sys
dfs, writer, reader = sys.argv[1], pathlib.Path(sys.argv[2]), pathlib.Path(sys.argv[3])
MIB = 1 << 20


def at_most(limit, server, counter, work):
    count = lambda: json.loads(os.getxattr(reader, 'system.dfs.stats'))['client'][server][counter]
    before = count()
    assert work(), 'wrong contents'
    spent = count() - before
    print(server, counter, spent, 'of', limit)
    assert spent <= limit


def snapshot(verb):
    subprocess.run([dfs, 'snapshot', verb, writer / 'set', 's'], check=True)


data = os.urandom(16 * MIB)
(writer / 'big').write_bytes(data)
with open(reader / 'big', 'rb', buffering=0) as big:
    with mmap.mmap(big.fileno(), 0, prot=mmap.PROT_READ) as mapped:
        at_most(3 * MIB, 'stores', 'bytesRead', lambda: all(mapped[i * MIB] == data[i * MIB] for i in (9, 3, 13)))
        fcntl.flock(big, fcntl.LOCK_SH)  # keeps the pages of an unchanged file (V6)
        at_most(0, 'stores', 'bytesRead', lambda: mapped[9 * MIB] == data[9 * MIB])
    os.posix_fadvise(big.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    os.posix_fadvise(big.fileno(), 0, 0, os.POSIX_FADV_RANDOM)  # one READ for each call
    assert b''.join(big.read(MIB // 8) for _ in range(96)) == data[:12 * MIB]
    with open(writer / 'big', 'r+b') as changed:
        os.pwrite(changed.fileno(), b'overwritten', 12 * MIB)
    assert big.read(11) == b'overwritten'

(writer / 'set').mkdir()
for text in 'one', 'two':
    for i in range(20):
        (writer / f'set/{i}').write_text(text)
        os.utime(writer / f'set/{i}', (1, 1))
    snapshot('create')
    read_all = lambda: all((reader / f'set/.snap/s/{i}').read_text() == text for i in range(20))
    assert read_all()
    at_most(0, 'stores', 'bytesRead', read_all)
    if os.getuid() == 0:
        at_most(30, 'name', 'calls', read_all)
    snapshot('rm')
    assert not (reader / 'set/.snap/s/0').exists()
P
