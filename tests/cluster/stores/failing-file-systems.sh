#!/bin/bash
# What only a real file system does to a store: another program keeps it full to the last byte, one inode fails its checksum, or it
# turns read-only while the store is idle.
. "$(dirname "$0")/../lib.sh"
filler=
extra_cleanup() { [ -z "$filler" ] || kill "$filler"; }

start_on() { # MKFS...: a new cluster with one store, on that file system
  rm -rf "$ROOT/c" "$ROOT/image"
  truncate -s 400M "$ROOT/image"
  "$@" "$ROOT/image" > /dev/null
  mount -o loop "$ROOT/image" "$ROOT/disk"
  mkdir "$ROOT/c" "$ROOT/disk/store"
  ln -s "$ROOT/disk/store" "$ROOT/c/store1"
  up --open --nameservers 1 --stores 1 --mounts 1 --replicas 1
  cp "$ROOT/large" "$ROOT/small" "$M1"
  sync "$M1/large" "$M1/small"
  dev down
}
detach() { until_true 20 umount "$ROOT/disk" 2> /dev/null || fail "the disk is still in use"; }
same() { timeout -s KILL 60 dd if="$M1/$1" iflag=direct bs=1M status=none | cmp - "$ROOT/$1"; }
is_full() { [ "$(df -k --output=avail "$ROOT/disk" | tail -n 1)" -lt 100 ]; }

stays_usable_when_full() { # MKFS...
  say "$1: kept full"
  start_on "$@"
  dev up
  python3 - "$ROOT/disk/filler" << 'END' &
import os, sys, time
file, step = os.open(sys.argv[1], os.O_CREAT | os.O_WRONLY), 1 << 24
while True:
    try:
        os.posix_fallocate(file, os.fstat(file).st_size, step)
    except OSError:
        step = step // 8 if step > 4096 else 1 << 24
        time.sleep(0.005)
END
  filler=$!
  until_true 30 is_full || fail "the disk does not fill"
  for _ in 1 2 3; do # more than the log holds
    head -c 3M /dev/urandom | dd of="$ROOT/large" conv=notrunc status=none
    timeout -s KILL 60 dd if="$ROOT/large" of="$M1/large" bs=64k count=48 oflag=dsync conv=notrunc status=none ||
      fail "overwrites hang or fail"
  done
  dev kill store1
  truncate -s 0 "$ROOT/disk/store/ballast" # as when the other program is the first to take what the store releases
  sync -f "$ROOT/disk"
  until_true 30 is_full || fail "the disk does not fill again"
  timeout 60 "$DFS" dev start --root "$ROOT/c" store1 || fail "the store does not start"
  same large || fail "the overwritten file differs"
  kill "$filler"
  wait "$filler" || true
  filler=
  rm "$ROOT/disk/filler"
  dev down
  detach
}

mkdir "$ROOT/disk"
head -c 8M /dev/urandom > "$ROOT/large"
head -c 2000 /dev/urandom > "$ROOT/small"
for kind in xfs btrfs; do
  if grep -qw $kind /proc/filesystems && command -v mkfs.$kind > /dev/null; then
    stays_usable_when_full mkfs.$kind -q -f
  else
    skip_part "there is no $kind here"
  fi
done

say "a bad inode"
start_on mkfs.ext4 -q -F -O metadata_csum
detach
debugfs -w -R 'set_inode_field /store/segments/4k-000000 mode 0170600' "$ROOT/image" 2> /dev/null
mount -o loop,errors=continue "$ROOT/image" "$ROOT/disk"
cat "$ROOT/disk/store/segments/4k-000000" > /dev/null 2>&1 && fail "the inode is intact"
dev up || true # it is not healthy
until_true 30 status_has FILES_DAMAGED || fail "the loss is not reported: $(ask status)"
same large || fail "a file that lies elsewhere cannot be read"
cp "$ROOT/small" "$ROOT/new"
dd if="$ROOT/new" of="$M1/new" conv=fsync status=none || fail "a new small file cannot be saved"
same new || fail "the new file differs"
status_lacks STORE_BROKEN || fail "one inode has cost the whole store"

say "read-only"
mount -o remount,errors=remount-ro "$ROOT/disk"
echo test > "/sys/fs/ext4/$(basename "$(findmnt -no SOURCE "$ROOT/disk")")/trigger_fs_error"
until_true 30 status_has STORE_BROKEN || fail "the store is still in service: $(ask status)"
dev kill store1
detach
