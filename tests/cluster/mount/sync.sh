#!/bin/bash
# sync(2), syncfs(2) and umount(2) reach root's mounts (Y5), without leaking loop devices or hanging the machine. Where they cannot
# arrive, a closed file is committed within a second.
#
# This script never calls sync(2), which would flush the mounts of other tests, and wait for those that they have stopped.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 1 --replicas 2
m=$ROOT/m
mkdir "$m" "$ROOT/files"
for i in $(seq 20); do head -c 100000 /dev/urandom > "$ROOT/files/$i"; done
MOUNT=("$DFS_MOUNT" "$m" --config /dev/null --nameserver "$(name_servers address | paste -sd ,)" --log-file "$ROOT/m.log")
SYNCFS='import ctypes, sys; sys.exit(ctypes.CDLL(None).syncfs(int(sys.argv[1])))'

start_mount() { # [OPTION]
  "${MOUNT[@]}" -o "${1:-norecover}"
  pid=$(pid_of_mount "$m")
  device=$(findmnt -nro MAJ:MIN --nocanonicalize --mountpoint "$m")
}
type_of_mount() { findmnt -nro FSTYPE --nocanonicalize --mountpoint "$m"; }
crash() {
  kill -9 "$pid"
  umount -cil "$m"
}
is_saved() { # WHAT
  diff -r "$ROOT/files" "$M1/copy" || fail "the files are not saved after $1"
  rm -r "$M1/copy"
}
raw_umount() { python3 -c 'import ctypes, sys; sys.exit(ctypes.CDLL(None).umount2(sys.argv[1].encode(), 0))' "$m"; }
is_released() { [ ! -e "/sys/class/bdi/$device-fuseblk" ] && ! grep -qs dfs-mount "/sys/dev/block/$device/loop/backing_file"; }
has_ended() { [ ! -e "/proc/$1/exe" ]; }
servers() { # stop|cont
  each_name_server "$1"
  dev "$1" store1
  dev "$1" store2
}

say "without a loop device, a closed file is committed within a second"
setpriv --bounding-set -mknod "${MOUNT[@]}" -o norecover
pid=$(pid_of_mount "$m")
[ "$(type_of_mount)" = fuse.dfs ] || fail "the type is $(type_of_mount)"
cp -r "$ROOT/files" "$m/copy"
sleep 2 # The second one is for a busy machine. Other files wait for four.
crash
is_saved "two seconds"

start_mount
if [ "$(type_of_mount)" = fuse.dfs ]; then
  requests() { "$DFS" stats --json -n 1 "$m" | jq '.requests.fsync // 0'; }
  sync -f "$m"
  [ "$(requests)" != 0 ] || skip "this kernel passes sync to no mount, or has no loop devices"
fi
"$DFS" umount "$m"

say "the client dies after syncfs"
start_mount
"$DFS" remount "$m" > /dev/null
cp -r "$ROOT/files" "$m/copy"
sync -f "$m"
crash
is_saved syncfs
until_true 10 is_released || fail "a killed mount keeps its loop device"

say "a recovered mount still gets it"
start_mount recover
kill -9 "$pid"
until_true 20 eval '[ "$(pid_of_mount "$m")" != "$pid" ]' || fail "it does not recover"
cp -r "$ROOT/files" "$m/copy"
sync -f "$m"
[ "$("$DFS" stats --json -n 1 "$m" | jq .client.dirtyFiles)" = 0 ] || fail "syncfs has left files unsaved"
"$DFS" umount "$m"
is_saved "a recovery"
until_true 10 is_released || fail "an unmount keeps the loop device"

say "with the servers down, syncfs waits only for unsaved changes, and can be killed"
start_mount
exec 3< "$m" 4< "$M1"
sync -f "$M1"
echo unsaved > "$m/unsaved"
servers stop
timeout 10 python3 -c "$SYNCFS" 4 || fail "syncfs of a mount without changes fails"
python3 -c "$SYNCFS" 3 &
waiting=$!
exec 3<&- 4<&-
sleep 2
kill "$waiting" || fail "syncfs has not waited"
until_true 10 has_ended "$waiting" || fail "syncfs cannot be killed"
kill "$pid"
until_true 30 eval '! type_of_mount > /dev/null' || fail "a mount that is asked to end stays in the tree"
servers cont
until_true 90 has_ended "$pid" || fail "the mount does not end"
[ "$(cat "$M1/unsaved")" = unsaved ] || fail "the mount has stopped trying"

start_mount
[ "$(type_of_mount)" = fuseblk.dfs ] || exit 0 # Only this type is told of an unmount.

say "the client dies after umount(2)"
cp -r "$ROOT/files" "$m/copy"
raw_umount
kill -9 "$pid" 2> /dev/null || true
is_saved "umount(2)"

say "umount(2) gives up on servers that are down, and the mount keeps trying"
start_mount
echo later > "$m/later"
servers stop
raw_umount &
waiting=$!
until_true 45 has_ended "$waiting" || fail "it would keep the machine from shutting down"
servers cont
wait "$waiting"
until_true 90 has_ended "$pid" || fail "the mount does not end"
grep -qr later "$M1" || fail "the mount has stopped trying"

say "a stopped mount can be detached"
start_mount
kill -STOP "$pid"
timeout -s KILL 20 "$DFS" umount --lazy "$m" 2>&1 | cat || fail "dfs umount --lazy waits for a stopped mount"
kill -CONT "$pid"
until_true 30 has_ended "$pid" || fail "it does not end when it continues"

say "the last process of a mount namespace can be killed"
for option in norecover recover; do
  unshare --mount --pid --fork --mount-proc "${MOUNT[@]}" -f -o $option &
  container=$!
  until_true 20 grep -qsF " $m " "/proc/$container/mountinfo" || fail "the container does not mount"
  device=$(awk -v path="$m" '$5 == path { print $3 }' "/proc/$container/mountinfo")
  first=$(pgrep -P $container)
  kill -9 $container
  until_true 10 has_ended $container
  kill -9 "$first"
  if ! until_true 10 is_released; then
    unshare --mount sh -c "mount -t fusectl none /sys/fs/fuse/connections && echo 1 > /sys/fs/fuse/connections/$((${device%:*} << 20 | ${device#*:}))/abort"
    fail "with $option it waits for its own reply"
  fi
done
