#!/bin/bash
# A disk cache (M15) outlives its mount, and `dfs warm` fills it. Damaged, removed, shared, full or frozen, it gives no wrong byte, error
# or hang. Arguments select checks of coherence.py.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 1 --replicas 2
A=$ROOT/a B=$ROOT/b DISK=$ROOT/disk
chmod 755 "$ROOT"
mkdir "$A" "$B" "$DISK"
truncate -s 200M "$ROOT/disk.image"
mkfs.ext4 -q -m 0 "$ROOT/disk.image"
mount -o loop "$ROOT/disk.image" "$DISK"
MOUNT=("$DFS_MOUNT" --config /dev/null --nameserver "$(name_servers address | paste -sd ,)" --log-file "$ROOT/cached.log")

mount_anew() { # DIRECTORY [SIZE]
  ! mountpoint -q "$1" || "$DFS" umount "$1" > /dev/null
  "${MOUNT[@]}" "$1" -o "cache=$DISK/cache,cache_size=${2:-64M}"
}
statistic() { "$DFS" stats --json -n 1 "$A" | jq -r ".client.$1"; }
is_equal() { timeout 60 diff -r "$ROOT/$1" "${2:-$A}/$1" || fail "$1 differs in ${2:-$A}"; } # TREE [MOUNT]
fetches_at_most() { # BYTES
  mount_anew "$A"
  is_equal set
  [ "$(statistic stores.bytesRead)" -le "$1" ] || fail "$(statistic stores.bytesRead) bytes were fetched, not $1"
}
fills_up() {
  head -c 1G /dev/zero >> "$DISK/filler" 2> /dev/null || true
  cat "$A/large/file" > /dev/null
  ! has_no_trouble
}
has_no_trouble() { [ -z "$(statistic cache.trouble)" ]; }

mkdir "$ROOT/set" "$ROOT/large"
head -c 20000001 /dev/urandom > "$ROOT/set/model"
for i in $(seq 200); do head -c $((i * 300)) /dev/urandom > "$ROOT/set/$i"; done
head -c 70M /dev/urandom > "$ROOT/large/file"
cp -r "$ROOT/set" "$ROOT/large" "$M1"

say "bad options"
ends_with 2 "absolute path" "${MOUNT[@]}" "$A" -o cache=here
ends_with 2 "4M or more" "${MOUNT[@]}" "$A" -o "cache=$DISK,cache_size=1k"
ends_with 32 "local disk" "${MOUNT[@]}" "$A" -o "cache=$M1/cache"
ends_with 32 "local disk" "${MOUNT[@]}" "$A" -o "cache=$A/cache"
ends_with 1 "no disk cache" "$DFS" warm "$M1/set"

say "reads fill it"
mount_anew "$A"
is_equal set
fetches_at_most 200000
for top in "$ROOT" "$M1"; do dd if="$ROOT/set/100" of="$top/set/model" bs=4k count=1 seek=3000 conv=notrunc status=none; done
fetches_at_most 200000
! setpriv --reuid 4321 --regid 4321 --clear-groups ls "$DISK"/cache/* 2> /dev/null || fail "another user can enter the cache"
ends_with 0 "disk hits" "$DFS" stats -n 1 "$A"

say "it is removed, and dfs warm fills it"
rm -r "$DISK/cache"
ends_with 0 "of 201 files" "$DFS" warm "$A/set"
ends_with 1 "do not fit" "$DFS" warm "$A/large"
ends_with 4 "nothing" "$DFS" warm "$A/nothing"
ends_with 0 "100%" answering "" "$DFS" warm "$A/set"
"$DFS" remount "$A" > /dev/null
ends_with 0 "fetched 0" "$DFS" warm "$A/set"
fetches_at_most 200000

say "dfs warm succeeds only if all stays cached"
ln -s "$M1/set" "$A/link"
ends_with 1 "no disk cache" "$DFS" warm "$A/link"
for tree in x y z; do
  mkdir "$ROOT/$tree"
  for i in $(seq 60); do head -c 300k /dev/urandom > "$ROOT/$tree/$i"; done
  cp -r "$ROOT/$tree" "$M1"
done
"$DFS" umount "$A" > /dev/null
mv "$DISK/cache" "$DISK/kept"
mount_anew "$A" 42M
for i in $(seq 60); do cat "$A/x/$i" "$A/y/$i"; done > /dev/null
# Both fit, but the segments of x are half filled with y.
if ! "$DFS" warm "$A/x" "$A/z" &> "$ROOT/said"; then
  grep -q "empty the cache" "$ROOT/said" || fail "dfs warm says: $(cat "$ROOT/said")"
  rm -r "$DISK/cache"
  ends_with 0 "of 120 files" "$DFS" warm "$A/x" "$A/z"
fi
mount_anew "$A" 42M
is_equal x
is_equal z
[ "$(statistic cache.missBytes)" = 0 ] || fail "$(statistic cache.missBytes) bytes were not warm"
"$DFS" umount "$A" > /dev/null
rm -r "$DISK/cache"
mv "$DISK/kept" "$DISK/cache"

say "client.toml names it"
printf 'cache = "%s"\ncache_size = "64M"\n' "$DISK/cache" > "$ROOT/client.toml"
"${MOUNT[@]/#\/dev\/null/$ROOT/client.toml}" "$A"
is_equal set
[ "$(statistic cache.hitBytes)" -ge 20000000 ] || fail "the cache of client.toml has no hits"

say "two mounts share it"
mount_anew "$A" 16M
mount_anew "$B" 16M
is_equal large "$A" &
is_equal large "$B"
wait $!
[ "$(du -sB1 "$DISK/cache" | cut -f1)" -le $((16 << 20)) ] || fail "it exceeds its size: $(du -sh "$DISK/cache")"

say "coherence while it is damaged"
while sleep 0.1; do
  for file in "$DISK"/cache/*/*.seg; do
    case $((RANDOM % 40)) in
      0) rm -f "$file" ;;
      1) truncate -c -s $((RANDOM * 8)) "$file" ;;
      2 | 3 | 4) dd if=/dev/urandom of="$file" bs=997 count=3 seek=$((RANDOM % 1000)) conv=notrunc,nocreat status=none || true ;;
    esac
  done
done 2> /dev/null &
damaging=$!
python3 "$here/coherence.py" "$A" "$B" "${COHERENCE_ROUNDS:-100}" "$@"
is_equal set
kill $damaging
"$DFS" umount "$B" > /dev/null

say "its disk is frozen"
mount_anew "$A"
fsfreeze -f "$DISK"
frozen=0
timeout 60 diff -r "$ROOT/large" "$A/large" || frozen=1
fsfreeze -u "$DISK"
[ $frozen = 0 ] || fail "reads fail or wait while the cache's disk is frozen"

say "it gives way while no mount uses it"
mount_anew "$A"
ends_with 0 "of 201 files" "$DFS" warm "$A/set"
"$DFS" umount "$A" > /dev/null
grep -q '^Signature: 8a477f597d28d172789f06886806bc55' "$DISK"/cache/*/CACHEDIR.TAG || fail "backups would include it"
read -r size free < <(df -k --output=size,avail "$DISK" | tail -1)
has_free_share() { [ "$(df -k --output=avail "$DISK" | tail -1)" -ge $((size / 4)) ]; }
fallocate -l $((free - size / 5))K "$DISK/filler"
until_true 5 has_free_share || fail "it keeps its space: $(df "$DISK")"
compgen -G "$DISK/cache/*/*.seg" > /dev/null || fail "it has given up more than was needed"
rm "$DISK/filler"

say "the service takes over from a trimmer that was killed"
kill_matching KILL "trim-cache $DISK/cache"
mkdir "$ROOT/known"
ln -s "$DISK"/cache/dfs-cache-0 "$ROOT/known/dfs-cache-1"
"$DFS_MOUNT" --trim-caches "$ROOT/known" &
service=$!
fallocate -l $(($(df -k --output=avail "$DISK" | tail -1) - size / 5))K "$DISK/filler"
until_true 5 has_free_share || fail "it keeps its space: $(df "$DISK")"
kill $service
rm "$DISK/filler"

say "its disk is full"
mount_anew "$A"
head -c 1G /dev/zero > "$DISK/filler" 2> /dev/null || true
is_equal large
until_true 30 fills_up || fail "it does not notice the full disk"
is_equal set
rm "$DISK/filler"
until_true 30 has_no_trouble || fail "it does not recover: $(statistic cache.trouble)"
ends_with 0 "of 201 files" "$DFS" warm "$A/set"
"$DFS" umount "$A" > /dev/null
fsck_clean
