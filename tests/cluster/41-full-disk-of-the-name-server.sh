#!/bin/bash
# A full disk of the name server: what needs room is refused with ENOSPC, reads and removals go on, also of who mounts only now, health
# says so, nothing is lost, also over a restart, and all is well when there is room again.
. "$(dirname "$0")/lib.sh"
extra_cleanup() {
  timeout 30 "$DFS" dev down --root "$ROOT/c" > /dev/null 2>&1
  umount -l "$ROOT/disk" 2> /dev/null
}
mkdir "$ROOT/disk"
truncate -s 300M "$ROOT/image"
mkfs.ext4 -q -m 0 "$ROOT/image"
mount -o loop "$ROOT/image" "$ROOT/disk"
up --nameservers 1 --stores 2 --mounts 1 --replicas 2 # in a group another member takes over: group/full-disk-and-refill.sh
dev down > /dev/null
mv "$ROOT/c/name1" "$ROOT/disk/data"
ln -s "$ROOT/disk/data" "$ROOT/c/name1"
up --stores 2 --mounts 1 --replicas 2
mkdir "$M1/d"
for i in $(seq 200); do echo $i > "$M1/d/f$i"; done
sync "$M1/d/f200"
mkdir "$M1/kept"
echo old > "$M1/kept/old"
"$DFS" snapshot create "$M1/kept" s
echo new > "$M1/kept/new"

say "fill"
# While much is being made, so that the store's next commits meet the full disk.
python3 - "$M1/many" << "END" & maker=$!
import errno, os, sys
os.mkdir(sys.argv[1])
try:
    for i in range(1000000):
        with open(f"{sys.argv[1]}/{i}", "w") as f: os.setxattr(f.fileno(), "user.large", os.urandom(3000))
except OSError as e:
    sys.exit(0 if e.errno == errno.ENOSPC else str(e))
END
until_true 60 test -e "$M1/many/500" || fail "nothing is being made"
dd if=/dev/zero of="$ROOT/disk/ballast" bs=1M 2> /dev/null || true
wait $maker || fail "what is made is not told that the disk is full"
full() { ! mkdir "$M1/more" 2> "$ROOT/err" || { rmdir "$M1/more"; false; }; }
until_true 20 full || fail "directories are made on a full disk"
grep -qi 'no space left' "$ROOT/err" || { cat "$ROOT/err"; fail "it was told something else"; }
[ "$(cat "$M1/d/f77")" = 77 ] || fail "no read"
[ "$(ls "$M1/d" | wc -l)" -eq 200 ] || fail "no listing"
rm "$M1/d/f1" || fail "no removal"
"$DFS" health --root "$ROOT/c" > "$ROOT/out" && fail "health says $(cat "$ROOT/out")"
"$DFS" status --root "$ROOT/c" | grep -q "disk of the name server name1 is full" || fail "status does not say why"

say "what a snapshot would have to preserve leaves the reserve alone"
[ "$(cat "$M1/kept/old")" = old ] || fail "no read under a snapshot"
ends_with 1 'No space' rm "$M1/kept/old"
ends_with 1 'No space' chmod 600 "$M1/kept/old"
rm "$M1/kept/new"
"$DFS" snapshot rm "$M1/kept" s
rm "$M1/kept/old"

say "restart"
dev kill name1
dev start name1
[ "$(timeout 60 cat "$M1/d/f78")" = 78 ] || fail "no read after a restart"
rm "$M1/d/f2" || fail "no removal after a restart"
if mkdir "$M1/more" 2> "$ROOT/err"; then fail "a directory is made on a full disk"; fi
nameserver=$(python3 -c 'import json, sys; print(json.load(open(sys.argv[1]))["nameservers"][0]["address"])' "$ROOT/c/cluster.json")
mkdir "$ROOT/late"
timeout 60 "$DFS_MOUNT" "$ROOT/late" --nameserver "$nameserver" --log-file "$ROOT/late.log" || fail "nobody can mount any more"
rm "$ROOT/late/d/f3" || fail "no removal by who came late"
: > "$ROOT/late/d/f4" || fail "no truncation"
"$DFS" umount "$ROOT/late"

say "room"
rm "$ROOT/disk/ballast"
makes() { mkdir "$M1/again"; }
until_true 30 makes 2> /dev/null || fail "nothing can be made 30 s after there was room"
for i in $(seq 5 200); do [ "$(cat "$M1/d/f$i")" = $i ] || fail "file $i is lost"; done
[ "$(ls "$M1/d" | wc -l)" -eq 197 ] || fail "the removals are lost"
until_true 60 healthy || { "$DFS" status --root "$ROOT/c"; fail "not healthy"; }
fsck_clean
