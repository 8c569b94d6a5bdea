#!/bin/bash
# Groups of three name servers with older formats (tests/compat/groups) open with their files and keys, at format 17, and their stores
# convert. After the upgrade is finalized, another member leads with the same files.
[ -n "${OWN_NETWORK:-}" ] || OWN_NETWORK=yes exec unshare --net "$0" # the members' ports are in their data
. "$(dirname "$0")/../lib.sh"
. "$here/lib/group.sh"
. "$here/lib/quota.sh"
ip link set lo up
DFS_KEYS=$ROOT/c/keys
upgrade_status() { ask upgrade status --json | jq -r "$1"; }
unchanged() { manifest "$1" | diff "$ROOT/c/manifest" -; }
is_clean() { ask fsck > "$ROOT/fsck" && grep -q ' 0 errors, 0 warnings' "$ROOT/fsck"; }
stores_are_converted() { ask status --json | jq -e 'all(.stores[]; .format == 5 and (.blocksToConvert // 0) == 0)' > /dev/null; }
with_keys() { DFS_KEYS=$ROOT/c/$1 "$DFS" "${@:2}"; } # DIRECTORY ARGUMENT...

for archive in "$here"/../compat/groups/format-*.tar.zst; do
  format=$(basename "${archive##*-}" .tar.zst)
  say "format $format"
  mkdir -p "$ROOT/c/log"
  tar --zstd -xf "$archive" -C "$ROOT/c"
  sed -i "s,@ROOT@,$ROOT/c," "$ROOT/c/cluster.json"
  dev up > /dev/null
  await_complete 3
  unchanged "$M1/t"
  make_files "$M1/new" 3
  equal "$(upgrade_status .format)" 17
  until_true 30 stores_are_converted || fail "the stores do not convert"

  ask upgrade finalize --yes
  equal "$(upgrade_status .format)" 18
  ask group lead "$(a_follower)"
  unchanged "$M1/t"
  check_files "$M1/new" 3
  [ "$format" -lt 6 ] || ends_with 5 key with_keys no-keys status --nameserver "$(of_leader address)"
  if [ "$format" -ge 7 ]; then
    unchanged "$M1/t/.snap/first"
    exceeds fallocate -l 1G "$M1/t/new"
    with_keys restricted-keys cat "$(of_leader address):/f003" | cmp - "$M1/t/small/f003" # its root is that directory
  fi
  until_true 30 is_clean || fail "$(cat "$ROOT/fsck")"
  dev down > /dev/null
  rm -rf "$ROOT/c" "$DFS_STATE_DIR"
done
