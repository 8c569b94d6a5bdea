#!/bin/bash
# A cluster of format 8 (tests/compat) has holes within blocks from its first start on, and its snapshot stays as it was.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
old=$here/../compat/3d8cc01-killed M=$ROOT/m
mkdir "$ROOT/data" "$M"
tar --zstd -xf "$old.tar.zst" -C "$ROOT/data"
"$DFS_MOUNT" "$M" --data "$ROOT/data" --log-file "$ROOT/m.log"
ends_with 0 '^metadata format 17' "$DFS" upgrade status "$M"
dd if=/dev/urandom of="$M/new" bs=4k count=1 seek=1023 conv=fsync status=none
equal "$(du -k "$M/new" | cut -f1)" 4
fallocate -l 4M "$M/new"
equal "$(du -k "$M/new" | cut -f1)" 4096
manifest "$M/t" | diff "$old.manifest" -
fallocate -p -o 5000 -l 1M "$M/t/blocks"
fallocate -z -o 5000 -l 1M "$M/t/rewritten"
for name in blocks rewritten; do cmp -i 5000 -n 1M "$M/t/$name" /dev/zero; done
manifest "$M/t/.snap/first" | diff "$old.snapshot-first" -
"$DFS" umount "$M"
