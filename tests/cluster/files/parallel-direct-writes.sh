#!/bin/bash
# With -o parallel_direct_writes, threads overwrite one file at once, and O_DIRECT stays coherent with pages, mappings and other mounts.
. "$(dirname "$0")/../lib.sh"
up --stores 1 --mounts 1 --replicas 1
m=$ROOT/parallel
mkdir "$m"
"$DFS_MOUNT" "$m" --config /dev/null --nameserver "$(name_servers address | paste -sd ,)" --log-file "$ROOT/c/log/m.log" -o parallel_direct_writes
python3 "$here/files/parallel_direct_writes.py" "$m" "$M1" "$(member stores pid)"
umount "$m"
fsck_clean
