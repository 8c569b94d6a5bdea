#!/bin/bash
# What one mount removes takes no room any more though another one has looked at it, and knows it still; only what a program there has open
# stays until that has closed it.
. "$(dirname "$0")/../lib.sh"
DFS_KEEP_GRACE=1s up --stores 2 --mounts 2 --replicas 2
"$DFS" keep "$M1" --min-age 1h > /dev/null # or a slow run's files would stay in the trash
used() { du -sm "$ROOT/c/store1/segments" | cut -f 1; }
inodes() { "$DFS" status --root "$ROOT/c" | awk '$1 == "data" { print $2 }'; }
before=$(inodes)
mkdir -p "$M1/tree/a/b"
for i in {1..40}; do head -c 1M /dev/urandom > "$M1/tree/a/b/f$i"; done
mv "$M1/tree/a/b/f2" "$M1/tree/a/moved"
"$DFS" sync "$M1" > /dev/null
ls -lR "$M2/tree" > /dev/null
cat "$M2"/tree/a/b/f? | wc -c
mv "$M1/tree/a/moved" "$M1/tree/a/b/f2"
exec 7< "$M2/tree/a/b/f7"
[ "$(used)" -ge 40 ]
rm -r "$M1/tree"
freed() { [ "$(used)" -le "$1" ] && [ "$(inodes)" -le "$2" ]; }
# The kernel keeps the three directories above an open file.
until_true 30 freed 8 $((before + 4)) || fail "there are $(inodes) inodes, $before before, and $(used) MiB"
[ "$(wc -c <&7)" = 1048576 ] || fail "an open file is not whole"
exec 7<&-
until_true 30 freed 2 "$before" || fail "closed: there are $(inodes) inodes, $before before, and $(used) MiB"
head -c 40M /dev/zero > "$M1/never-synced"
rm "$M1/never-synced"
until_true 30 freed 2 "$before" || fail "a file that was removed before it was saved keeps $(used) MiB"

say "files that the other mount has seen under several names"
mkdir -p "$M1/old/dir"
for name in old/dir/moved renamed linked; do head -c 4M /dev/zero > "$M1/$name"; done
stat "$M2"/{old/dir/moved,renamed,linked} > /dev/null
mv "$M1/old/dir" "$M1/dir"
mv "$M1/renamed" "$M1/renamed.1"
ln "$M1/linked" "$M1/link"
stat "$M2"/{dir/moved,renamed.1,link} > /dev/null
rm "$M1"/{dir/moved,renamed.1,linked,link}
"$DFS" sync "$M1" > /dev/null
until_true 30 freed 2 $((before + 2)) || fail "there are $(inodes) inodes, $before before, and $(used) MiB"

say "names that have passed to another file or directory"
touch "$M1"/{log,place}
exec 7< "$M2/log" 8< "$M2/place"
mv "$M1/log" "$M1/log.1"
touch "$M1/log"
stat "$M2/log" > /dev/null
mv "$M1/log" "$M1/log.2"
mv "$M1/place" "$M1/place.1"
mkdir "$M1/place"
cd "$M2/place"
stat "$M2"/{log.2,log.1,place.1} > /dev/null
exec 7<&- 8<&-
rm "$M1"/{log.2,place.1}
"$DFS" sync "$M1" > /dev/null
until_true 30 freed 2 $((before + 4)) || fail "there are $(inodes) inodes, $before before"
[ "$(readlink /proc/self/cwd)" = "$M2/place" ] || fail "the working directory has lost its name"
cd /
fsck_clean
