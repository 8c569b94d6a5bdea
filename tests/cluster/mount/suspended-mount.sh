#!/bin/bash
# A mount that is suspended right after saving, and loses its session, commits its writes when it returns. Where another mount has
# modified the file, it keeps a copy and logs the path.
. "$(dirname "$0")/../lib.sh"
unset DFS_OPTION DFS_WATCHED # it is about writes that are not saved yet, and a reader would save them
up --stores 2 --mounts 2 --replicas 2
pid=$(member mounts pid)
extra_cleanup() { kill -CONT "$pid"; }
a=$M1/d b=$M2/d
head -c 90M /dev/urandom > "$ROOT/large" # more than a mount keeps in memory
mkdir "$a"
for f in text log both; do echo old > "$a/$f"; done
chown 1000:1000 "$a/both"
chmod 640 "$a/both"
setfacl -d -m u:2000:r "$a"
mkdir "$M1/plain"
sync "$M1"

cp -p "$ROOT/large" "$a/large"
echo saved > "$a/text"
exec 3>> "$a/log"
echo one >&3
echo mine >> "$a/both"
mkdir "$M1/plain/new"
echo fresh > "$M1/plain/new/f"
kill -STOP "$pid"
# Closing a descriptor of the stopped mount would wait for it, in a child too.
[ -s "$b/log" ]
echo theirs >> "$b/both"
kill -CONT "$pid"

echo two >&3 || fail "an open file takes no more writes"
exec 3>&-
for m in "$M1" "$M2"; do
  [ "$(cat "$m/d/text" "$m/d/log" "$m/plain/new/f" | xargs)" = "saved old one two fresh" ] || fail "writes are lost, seen through $m"
  cmp "$ROOT/large" "$m/d/large"
done
[ "$(stat -c %y "$b/large")" = "$(stat -c %y "$ROOT/large")" ] || fail "the mtime that cp -p set is lost"
ends_with 1 "Input/output error" sync "$a/both"
[ "$(xargs < "$b/both")" = "old theirs" ] || fail "the later write was overwritten"
copy=$(echo "$b"/both.recovered-*)
[ "$(xargs < "$copy")" = "old mine" ] || fail "there is no copy"
[ "$(stat -c '%u:%g %a' "$copy")$(getfacl -sp "$copy")" = "1000:1000 640" ] || fail "the copy has other permissions: $(getfacl -p "$copy")"
grep -q "/d/both is kept as /d/${copy##*/}" "$ROOT"/c/log/mount1.* || fail "the log does not name the copy"
until_true 60 eval '(fsck_clean) > /dev/null 2>&1' || fsck_clean
