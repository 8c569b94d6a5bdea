#!/bin/bash
# When an unmount returns 0 the data is saved and an embedded cluster has stopped. A mount removes nothing but itself, so the read-only
# guard below a Kubernetes node's mount stays.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 1 --replicas 2
m=$ROOT/m
mkdir "$m" "$ROOT/files"
for i in $(seq 50); do head -c 30000 /dev/urandom > "$ROOT/files/$i"; done
mounted() { [ -n "$(findmnt -n -t fuse.dfs,fuseblk.dfs --nocanonicalize --mountpoint "$m")" ]; }
start_mount() {
  "$DFS_MOUNT" "$m" --nameserver "$(member nameservers address)" -o norecover --log-file "$ROOT/m.log"
  pid=$(pid_of_mount "$m")
}

say "the client dies as soon as the unmount returns"
for way in umount "umount -i" "$DFS umount"; do
  start_mount
  cp -r "$ROOT/files" "$m/copy"
  $way "$m"
  kill -9 "$pid" 2> /dev/null || true
  diff -r "$ROOT/files" "$M1/copy" || fail "$way returned before the data was saved"
  rm -r "$M1/copy"
done

say "a client that dies while it saves is reported"
start_mount
echo unsaved > "$m/f"
each_name_server stop
ends_with 1 "not everything was saved" "$DFS" umount "$m" &
until_true 20 grep -qs "still flushing" "$ROOT/said"
kill -9 "$pid"
wait $!
each_name_server cont

say "finding a mount in the mount table does not access it, whether it hangs or is dead"
start_mount
for signal in STOP KILL; do
  kill -"$signal" "$pid"
  timeout -s KILL 20 strace -f -e trace=%file -o "$ROOT/calls" "$DFS" status "$m/x" &> "$ROOT/said" || [ $? -lt 124 ] || fail "dfs status hangs"
  grep -q /proc/self/mountinfo "$ROOT/calls" || fail "the mount table was not read: $(cat "$ROOT/said")"
  ! grep -v execve "$ROOT/calls" | grep "\"${m}[/\"]" || fail "these calls access the mount"
done
umount -cil "$m"

say "an embedded cluster has stopped"
"$DFS_MOUNT" "$m" --data "$ROOT/data" --log-file "$ROOT/m.log"
cp -r "$ROOT/files" "$m"
"$DFS" umount "$m"
! pgrep -af -- "--data $ROOT/data" || fail "these still run"

say "a node's mount point refuses writes whenever DFS is not mounted"
guard() { # The script works on the mounts of process 1, which here are those of this test.
  NODE_MOUNTPOINT=$m bash -c 'nsenter() { "${@:5}"; }; findmnt() { command findmnt "${@:3}"; }; . "$0" guard' \
    "$here/../../packaging/containers/dfs-node-mount"
}
guard
ends_with 1 Read-only mkdir "$m/volume"
start_mount
guard
exec 3> "$m/in-use"
kill "$pid"
until_true 30 test ! -e "/proc/$pid/exe"
exec 3>&-
ends_with 1 Read-only mkdir "$m/volume"
start_mount
kill -9 "$pid"
until_true 10 test ! -e "/proc/$pid/exe"
guard
! mounted || fail "the dead mount stays"
ends_with 1 Read-only mkdir "$m/volume"
[ "$(grep -cF " $m " /proc/self/mountinfo)" = 1 ] || fail "guards pile up"
