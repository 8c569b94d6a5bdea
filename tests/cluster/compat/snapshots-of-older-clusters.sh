#!/bin/bash
# The snapshot and the quota of a format 7 cluster (tests/compat) hold before and after its upgrade is finalized, and it can be rolled back.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
old=$here/../compat/8b234eb-clean M=$ROOT/m
is_clean() { "$DFS" fsck "$M" > "$ROOT/fsck" && grep -q ' 0 errors, 0 warnings' "$ROOT/fsck"; }
as_released() {
  manifest "$M/t" | diff "$old.manifest" -
  manifest "$M/t/.snap/first" | diff "$old.snapshot-first" -
  equal "$(fields '.limitBytes, .inodes' quota get "$M/t")" "$((1024 * MIB)) 348"
}
mkdir "$ROOT/data" "$M"
tar --zstd -xf "$old.tar.zst" -C "$ROOT/data"
"$DFS_MOUNT" "$M" --data "$ROOT/data" --log-file "$ROOT/m.log"
ends_with 0 '^metadata format 17' "$DFS" upgrade status "$M"
as_released
snapshot hold "$M/t" first
snapshot release "$M/t" first
ends_with 0 '^metadata format 17' "$DFS" upgrade status "$M"

"$DFS" upgrade finalize "$M" --yes
"$DFS" umount "$M"
"$DFS_MOUNT" "$M" --data "$ROOT/data" --log-file "$ROOT/m.log"
as_released
exceeds fallocate -l 1G "$M/t/new"
overwrite "$M/t/rewritten"
snapshot restore "$M/t" first
snapshot rm "$M/t" first
manifest "$M/t" | diff "$old.snapshot-first" -
until_true 30 is_clean || fail "$(cat "$ROOT/fsck")"
"$DFS" umount "$M"
