#!/bin/bash
# The disk of the leader fills up: another member takes over, programs see no error, and status names the disk. With room again the
# member catches up, and can lead. Its disk is small, so it keeps little log: a member that was away is refilled from a snapshot.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/group.sh"
mkdir -p "$ROOT/c/name2"
truncate -s 400M "$ROOT/image"
mkfs.ext4 -q -m 0 "$ROOT/image"
mount -o loop "$ROOT/image" "$ROOT/c/name2"
up --nameservers 3 --stores 1 --mounts 2
ends_with 0 name2 ask group lead name2
make_files "$M1/early" 50

write_metadata() { # DIRECTORY FILES
  timeout 120 python3 - "$@" << 'P' || fail "a program has seen an error"
import os, sys
os.makedirs(sys.argv[1])
for i in range(int(sys.argv[2])):
    with open(f'{sys.argv[1]}/{i}', 'w') as f:
        os.setxattr(f.fileno(), 'user.large', os.urandom(60000))
P
}
say "fill"
size=256 n=0
while fallocate -l "${size}M" "$ROOT/c/name2/filler$((++n))" 2> /dev/null || ((size /= 2)); do :; done
write_metadata "$M1/many" 200
until_true 20 led_by_another name2 || fail "$(members)"
until_true 20 status_has "NAMESERVER_DISK.*name2" || fail "$(ask status)"
write_metadata "$M1/more" 50

say "room"
rm "$ROOT"/c/name2/filler*
await_complete 3
ends_with 0 name2 ask group lead name2

say "refill"
dev kill name3
write_metadata "$M1/missed" 300
"$DFS" sync "$M1"
is_cut() { [ "$(ask status --json | python3 -c 'import json, sys; print(json.load(sys.stdin)["nameservers"][1]["logBytes"])')" -lt 12000000 ]; }
until_true 20 is_cut || fail "the leader keeps all of its log"
dev start name3
until_true 30 grep -q "behind the leader's log" "$ROOT/c/log/name3.log" || fail "no snapshot is needed"
await_complete 3
ends_with 0 name3 ask group lead name3
check_files "$M2/early" 50
[ "$(find "$M2"/{many,more,missed} -type f | wc -l)" = 550 ] || fail "files are lost"
await_healthy
fsck_clean
