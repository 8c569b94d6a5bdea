#!/bin/bash
# An embedded cluster on a small disk that it fills, and others to the last byte: health says so, the full one can be unmounted and mounted
# again, and a removal makes room for the next file within seconds. On ext4, and on btrfs, which writes beside what lies there.
. "$(dirname "$0")/../lib.sh"
extra_cleanup() { timeout 30 "$DFS" umount "$ROOT/m" > /dev/null 2>&1; }
attach() { timeout 60 "$DFS_MOUNT" "$ROOT/m" --data "$ROOT/disk/data" --log-file "$ROOT/m.log" > /dev/null; }
writes() { dd if=/dev/zero of="$ROOT/m/after" bs=1M count=50 conv=fsync 2> /dev/null; }
well() { [ "$("$DFS" health "$ROOT/m")" = ok ]; }
unwell() { ! "$DFS" health "$ROOT/m" > "$ROOT/out"; }

fills_and_frees() { # MKFS...
  say "$1: fill"
  truncate -s 500M "$ROOT/image"
  "$@" "$ROOT/image"
  mount -o loop "$ROOT/image" "$ROOT/disk"
  attach
  echo before > "$ROOT/m/before"
  dd if=/dev/zero of="$ROOT/m/big" bs=1M count=500 conv=fsync 2> "$ROOT/err" && fail "500 MiB fit twice on 500 MiB"
  grep -qi 'no space left' "$ROOT/err" || { cat "$ROOT/err"; fail "the writer was told something else"; }
  [ "$(stat -c %s "$ROOT/m/big")" -gt 100000000 ] || fail "too little of a small disk is of use: $(stat -c %s "$ROOT/m/big") bytes"
  until_true 2 unwell || fail "health says $(cat "$ROOT/out")" # the writer may hear it before the next heartbeat
  dd if=/dev/zero of="$ROOT/disk/others" bs=64k 2> /dev/null || true
  echo after! | dd of="$ROOT/m/before" conv=notrunc,fsync 2> /dev/null || fail "what is there cannot be overwritten"

  say "mounted again while it is full"
  "$DFS" umount "$ROOT/m"
  attach || fail "the full cluster does not start"
  [ "$(cat "$ROOT/m/before")" = after! ] || fail "what was overwritten is lost"

  say "free"
  rm "$ROOT/m/big"
  until_true 20 writes || { "$DFS" status "$ROOT/m"; fail "no room 20 s after the removal"; }
  rm "$ROOT/disk/others"
  until_true 30 well || { "$DFS" status "$ROOT/m"; fail "not healthy"; }
  "$DFS" umount "$ROOT/m"
  until_true 20 umount "$ROOT/disk" 2> /dev/null || fail "the cluster has not ended"
}

mkdir "$ROOT/m" "$ROOT/disk"
fills_and_frees mkfs.ext4 -q -m 0
if grep -qw btrfs /proc/filesystems; then
  fills_and_frees mkfs.btrfs -q -f
else
  skip_part "this kernel has no btrfs"
fi
