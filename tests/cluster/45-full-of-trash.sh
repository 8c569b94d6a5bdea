#!/bin/bash
# A disk that is full of trash takes a new file of most of its size, written or allocated, and no room is lost by that.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
mkdir "$ROOT/disk" "$ROOT/m"
truncate -s 400M "$ROOT/image"
mkfs.ext4 -q -m 0 "$ROOT/image"
mount -o loop "$ROOT/image" "$ROOT/disk"
"$DFS_MOUNT" "$ROOT/m" --data "$ROOT/disk/data" --log-file "$ROOT/m.log"
"$DFS" keep "$ROOT/m" --min-age 0s
cd "$ROOT/m"
for command in "fallocate -l 100M new" "dd if=/dev/zero of=new bs=1M count=100 conv=fsync"; do
  for i in {1..40}; do dd if=/dev/zero of="old$i" bs=1M count=5 conv=fsync 2> /dev/null || break; done
  rm old*
  sleep 2
  say "$command"
  $command || fail "the trash has not given way"
  rm new
done
ends_with 0 PAST_CUT_SHORT "$DFS" status .
"$DFS" trash purge . --yes
held() { du -cm "$ROOT"/disk/data/store*/segments | tail -n 1 | cut -f 1; }
is_empty() { [ "$(held)" -le 4 ]; }
until_true 40 is_empty || fail "an empty cluster holds $(held) MiB"
head -c 60M /dev/urandom | dd of=kept bs=1M conv=fsync status=none
free_mib() { df -m --output=avail . | tail -n 1; }
sleep 2 # the stores report
ends_with 1 "No space" fallocate -l $(($(free_mib) + 30))M new
[ ! -s new ] || fail "without trash, more than is free must be refused at once"
cd /
"$DFS" umount "$ROOT/m"
