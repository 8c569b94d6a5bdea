#!/bin/bash
# A cluster of each format without totals (tests/compat) computes the totals that a walk finds, and then has quotas and snapshots.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
counted() { [ "$("$DFS" status "$M" --json | jq -r .quotas.usage)" = complete ]; }
is_clean() { "$DFS" fsck "$M" > "$ROOT/fsck" && grep -q ' 0 errors, 0 warnings' "$ROOT/fsck"; }
walked_usage() { "$DFS" du "$1" --by-user --json | jq -r '.entries | "\(map(.bytes) | add) \(map(.inodes) | add)"'; }

upgrade() { # ARCHIVE
  local cluster=$1 ROOT=$ROOT/${1##*/} walked
  local data=$ROOT/data M=$ROOT/m
  mkdir -p "$data" "$M"
  tar --zstd -xf "$cluster" -C "$data"
  "$DFS_MOUNT" "$M" --data "$data"
  walked=$(walked_usage "$M/t")
  equal "${walked#* }" "$(find "$M/t" -mindepth 1 -printf '%i\n' | sort -u | wc -l)"
  until_true 30 counted || fail "the count does not end"
  equal "$(usage "$M/t" 2>&1)" "$walked"
  snapshot create "$M/t" upgraded
  quota "$M/t" $((${walked% *} + MIB))
  exceeds fill "$M/t/new" 2
  overwrite "$M/t/blocks"
  rm -r "$M/t/names"
  snapshot restore "$M/t" upgraded
  manifest "$M/t" | diff "${cluster%.tar.zst}.manifest" -
  until_true 30 is_clean || fail "$(cat "$ROOT/fsck")"
  "$DFS" umount "$M"
}

declare -A running # side by side: each waits for the sessions that were killed
for archive in "$here"/../compat/*-killed.tar.zst; do
  [[ $archive != */@(3d8cc01|05f85fe|696f545|9cc607d)-* ]] || continue # these have totals already
  upgrade "$archive" &
  running[$archive]=$!
done
for archive in "${!running[@]}"; do wait "${running[$archive]}" || fail "${archive##*/}"; done
