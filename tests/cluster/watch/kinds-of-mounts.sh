#!/bin/bash
# `-o notify=DIR` serves watchers that the mount cannot see, an ordinary user's mount gives events too, and a read-only mount warns that it
# gives none.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/cluster/lib/watch.sh
. "$here/lib/watch.sh"
hash inotifywait || skip "it needs inotify-tools"
up --stores 1 --mounts 1 --replicas 1
chmod 755 "$ROOT" "$ROOT/c"
cd "$ROOT"
watcher=(inotifywait -m -e 'create,close_write,move,delete' --format $'%e\t%f')
gets_events() { # NAME DIRECTORY
  install -m 666 /dev/null "$M1/$2/scan"
  tells "$1" CLOSE_WRITE,CLOSE scan
  mv "$M1/$2/scan" "$M1/$2/filed"
  tells "$1" MOVED_TO filed
  rm "$M1/$2/filed"
  tells "$1" DELETE filed
  [ "$(xargs < "$1.out")" = "CREATE scan CLOSE_WRITE,CLOSE scan MOVED_FROM scan MOVED_TO filed DELETE filed" ] || fail "$1: $(< "$1.out")"
}
mkdir -p "$M1"/{inbox,deep/er,own}
chown 65534:65534 "$M1/own"
"$DFS" sync "$M1" > /dev/null

say "a mount in a PID namespace of its own"
DFS_OPTION=notify=/inbox,notify=/deep/er mount_in_container "$ROOT/contained"
for directory in inbox deep/er; do
  follow "${directory%/*}" "${watcher[@]}" "contained/$directory"
  gets_events "${directory%/*}" $directory
done

say "DIR counts from the mount's root"
DFS_OPTION=subdir=/deep,notify=/er mount_in_container "$ROOT/subdir"
follow subdir "${watcher[@]}" subdir/er
gets_events subdir deep/er

say "a read-only mount"
mount_with reading ro,notify
until_true "$PATIENCE" grep -qiE 'warn.*(notify|event)' c/log/reading.log || fail "no warning: $(< c/log/reading.log)"
[ -d reading/inbox ]

say "an ordinary user's mount"
lock_fuse_device
mode=$(stat -c %a /dev/fuse)
extra_cleanup() { chmod "$mode" /dev/fuse; }
chmod 666 /dev/fuse
cp "$DFS_MOUNT" dfs-mount
install -d -o 65534 -g 65534 home home/mount
as_uid 65534 ./dfs-mount "$ROOT/home/mount" --config /dev/null --nameserver "$(addresses)" --log-file "$ROOT/home/log" -o notify > /dev/null
follow user as_uid 65534 "${watcher[@]}" home/mount/own
gets_events user own
