#!/bin/bash
# Eight mounts race into one quota of bytes, then one of inodes. Without a failover nothing overshoots, the room is used, and every
# acknowledged write is there.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
up --stores 2 --mounts 8 --replicas 2
mkdir "$M1"/{bytes,inodes}
quota "$M1/bytes" 100M
quota "$M1/inodes" --inodes 2000

python3 - "$ROOT/c" << 'END'
import errno, itertools, os, sys
from concurrent.futures import ThreadPoolExecutor

def race(mount, top, chunk, chunks):
    """Writes until EDQUOT, which close() must not report. Returns the acknowledged size of each file."""
    sizes = {}
    for n in itertools.count():
        name, fd = f'{top}/{mount}/{n}', None
        try:
            fd = os.open(f'{sys.argv[1]}/mount{mount}/{name}', os.O_CREAT | os.O_WRONLY)
            sizes[name] = 0
            for _ in range(chunks):
                sizes[name] += os.write(fd, bytes([mount]) * chunk)
        except OSError as e:
            assert e.errno == errno.EDQUOT, e
            return sizes
        finally:
            if fd is not None:
                os.close(fd)

mounts = range(1, 9)
for top, chunk, chunks in ('bytes', 100_000, 50), ('inodes', 10, 1):
    for mount in mounts:
        os.mkdir(f'{sys.argv[1]}/mount{mount}/{top}/{mount}')
    results = list(ThreadPoolExecutor(8).map(lambda mount: race(mount, top, chunk, chunks), mounts))
    for mount, sizes in zip(mounts, results):
        for name, size in sizes.items():
            with open(f'{sys.argv[1]}/mount{mount % 8 + 1}/{name}', 'rb') as file:
                assert file.read(size) == bytes([mount]) * size, name
END
bytes=$(fields .bytes du "$M1/bytes") inodes=$(fields .inodes du "$M1/inodes")
say "$bytes of $((100 * MIB)) bytes, $inodes of 2000 inodes"
((bytes <= 100 * MIB && inodes <= 2000)) || fail "overshoot"
((bytes >= 95 * MIB && inodes >= 1900)) || fail "refused although there was room"
fsck_clean
