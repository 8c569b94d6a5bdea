#!/bin/bash
# Finalizing a format 8 cluster (tests/compat) takes effect in the running mount: holes stop counting, and its snapshot stays as it was.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
old=$here/../compat/3d8cc01-killed M=$ROOT/m
thin_file_counts() { # KIB
  rm -f "$M/new"
  dd if=/dev/urandom of="$M/new" bs=4k count=1 seek=1023 conv=fsync status=none
  [ "$(du -k "$M/new" | cut -f1)" = "$1" ]
}
mkdir "$ROOT/data" "$M"
tar --zstd -xf "$old.tar.zst" -C "$ROOT/data"
"$DFS_MOUNT" "$M" --data "$ROOT/data" --log-file "$ROOT/m.log"
ends_with 0 '^metadata format 8' "$DFS" upgrade status "$M"
thin_file_counts 4096 || fail "format 8 has holes within blocks"

"$DFS" upgrade finalize "$M" --yes
until_true 10 thin_file_counts 4 || fail "the mount has not heard of the new format"
fallocate -l 4M "$M/new"
equal "$(du -k "$M/new" | cut -f1)" 4096
manifest "$M/t" | diff "$old.manifest" -
fallocate -p -o 5000 -l 1M "$M/t/blocks"
fallocate -z -o 5000 -l 1M "$M/t/rewritten"
for name in blocks rewritten; do cmp -i 5000 -n 1M "$M/t/$name" /dev/zero; done
manifest "$M/t/.snap/first" | diff "$old.snapshot-first" -
"$DFS" umount "$M"
