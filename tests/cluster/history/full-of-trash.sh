#!/bin/bash
# A disk that is full of trash takes a new file of most of its size, written or allocated, and no room is lost by that.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
mkdir "$ROOT/disk" "$ROOT/m"
truncate -s 400M "$ROOT/image"
mkfs.ext4 -q -m 0 "$ROOT/image"
mount -o loop "$ROOT/image" "$ROOT/disk"
"$DFS_MOUNT" "$ROOT/m" --data "$ROOT/disk/data" --log-file "$ROOT/m.log"
"$DFS" keep "$ROOT/m" --min-age 0s
cd "$ROOT/m"
reports() { "$DFS" status . --json | jq -e "$1" > /dev/null; }
for command in "fallocate -l 100M new" "dd if=/dev/zero of=new bs=1M count=100 conv=fsync"; do
  for i in {1..40}; do dd if=/dev/zero of="old$i" bs=1M count=5 conv=fsync 2> /dev/null || break; done
  rm old*
  "$DFS" sync .
  until_true 30 reports '[.. | .orphans? | numbers] == [0]' || fail "the files do not reach the trash"
  say "$command"
  $command || fail "the trash has not given way"
  rm new
done
fill() { for i in {1..60}; do dd if=/dev/zero of="old$i" bs=1M count=5 "$@" 2> /dev/null || break; done; }
fits() {
  dd if=/dev/zero of=new bs=1M count=30 conv=fsync status=none || fail "it has not waited for the space"
  rm -f new old*
}
say "a write right after a truncation or a removal on full disks"
"$DFS" keep . --days 0
fill conv=fsync
truncate -s 0 old*
fits
mkdir own
(cd own && fill && rm old* && fits)
"$DFS" keep . --days 7 --min-age 0s
fill conv=fsync
rm old*
fits
thin() { # FILE BLOCKS: 4 KiB at both ends of each
  python3 -c '
import os, sys
file = os.open(sys.argv[1], os.O_CREAT | os.O_WRONLY)
for block in range(int(sys.argv[2])):
    os.pwrite(file, b"a" * 4096, block << 22)
    os.pwrite(file, b"b" * 4096, (block + 1 << 22) - 4096)
os.fsync(file)' "$@"
}
say "trimming a thin image takes no room"
thin image 120
for block in {0..119}; do fallocate -p -o $((block * 4194304 + 100)) -l 4190300 image; done
[ "$(head -c 8M image | tr -d '\0' | wc -c)" = $((2 * (100 + 3904))) ] || fail "other bytes are left than lay outside the holes"
rm image
say "sparse files in the trash before the file that holds the room"
for i in {1..100}; do thin "thin$i" 10; done
rm thin*
dd if=/dev/zero of=old bs=1M count=130 conv=fsync status=none
rm old
dd if=/dev/zero of=new bs=1M count=130 conv=fsync status=none || fail "the trash has not given way"
rm new
ends_with 0 PAST_CUT_SHORT "$DFS" status .
"$DFS" trash purge . --yes
held() { du -cm "$ROOT"/disk/data/store*/segments | tail -n 1 | cut -f 1; }
is_empty() { [ "$(held)" -le 4 ]; }
until_true 40 is_empty || fail "an empty cluster holds $(held) MiB"
head -c 60M /dev/urandom | dd of=kept bs=1M conv=fsync status=none
free_mib() { df -m --output=avail . | tail -n 1; }
until_true 30 reports '[.stores[].heldBytes] | add / 1048576 | . >= 120 and . <= 124' || fail "the stores do not report both replicas"
ends_with 1 "No space" fallocate -l $(($(free_mib) + 30))M new
[ ! -s new ] || fail "without trash, more than is free must be refused at once"
cd /
"$DFS" umount "$ROOT/m"
