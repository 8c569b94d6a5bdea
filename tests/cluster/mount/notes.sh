#!/bin/bash
# Tools believe a mount's note only if it is of that very mount, and otherwise ask the mount. `dfs umount` waits without one too.
. "$(dirname "$0")/../lib.sh"
up --stores 1 --mounts 1 --replicas 1
m=$ROOT/m
mkdir "$m" "$M1/old" "$M1/new"
for directory in old new; do echo $directory > "$M1/$directory/report"; done
start_mount() { # SUBDIRECTORY
  "$DFS_MOUNT" "$m" --nameserver "$(member nameservers address)" --subdir "$1" -o norecover --log-file "$ROOT/m.log"
  pid=$(pid_of_mount "$m") note=/run/dfs/mounts/$(stat -c %d "$m").json
}

say "the note of a crashed mount, under the number of the next"
start_mount /old
cp "$note" "$ROOT/old.json"
kill -9 "$pid"
until_true 20 test ! -e "/proc/$pid/exe"
"$DFS" umount "$m"
start_mount /new
# The note is tried as it is, without its instance, and with a process id that is in use again.
for edit in . 'del(.instance, .born)' "del(.instance, .born) | .pid = $$"; do
  jq "$edit" "$ROOT/old.json" > "$note.new"
  mv "$note.new" "$note"
  [ "$("$DFS" cat "$m/report")" = new ] || fail "dfs goes by the note of another mount: $edit"
done
rm "$note"
"$DFS" rm "$m/report"
[[ -e $M1/old/report && ! -e $M1/new/report ]] || fail "$(ls -R "$M1")"

say "without a note, an unmount returns when the writes are saved"
head -c 64K /dev/urandom > "$ROOT/data"
dd if="$ROOT/data" of="$m/f" conv=fsync status=none
dev stop store1 > /dev/null
dd if="$ROOT/data" of="$m/f" bs=64K seek=1 conv=notrunc status=none
ends_with 0 'still flushing' "$DFS" umount "$m" &
until_true 20 grep -qs "still flushing" "$ROOT/said"
dev cont store1 > /dev/null
wait $!
[ ! -e "/proc/$pid/exe" ] || fail "its process still runs"
cat "$ROOT/data" "$ROOT/data" | cmp - "$M1/new/f"

say "a dead mount without a note"
start_mount /new
rm "$note"
kill -9 "$pid"
until_true 20 test ! -e "/proc/$pid/exe"
"$DFS" umount "$m"
[ -z "$(findmnt -n -t fuse.dfs,fuseblk.dfs --nocanonicalize --mountpoint "$m")" ] || fail "it is still mounted"
