#!/bin/bash
# A tree comes out of the trash as it was deleted, before and after the grace period. Closing or purging a file covers what editors left
# of it. The past does not follow a file out of a directory. `.snap` can be a real directory, or have another name.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 2 --replicas 2
extra_cleanup() { cd / && for point in sub plain; do timeout 60 "$DFS" umount "$ROOT/$point" 2> /dev/null; done; }
chmod 755 "$ROOT" "$ROOT/c"
umask 022
moment() { sleep 0.2 && date +@%s.%N && sleep 0.2; }
stranger() { setpriv --reuid 7 --regid 7 --clear-groups "$@"; }
in_trash() { "$DFS" trash ls -R "$M1" 2>&1 | grep -c "$1" > /dev/null; }
cd "$M1"

say "a tree with young files, and without what was deleted just before"
mkdir -p t/sub
echo old | tee t/old t/earlier > t/sub/old
sleep 3
"$DFS" keep . --min-age 3s > /dev/null
mkdir t/new
echo young | tee t/new/f t/sub/f > scratch
rm t/earlier scratch
python3 -c 'import os; open("t/lock", "w").close(); os.unlink("t/lock")'
cp -a t "$ROOT/t"
echo unsaved | tee t/last > "$ROOT/t/last"
rm -r t
"$DFS" trash restore t --to at-once
diff -r "$ROOT/t" at-once
"$DFS" keep . --min-age 60s > /dev/null
echo work > emptied
at=$(moment)
: > emptied
[ "$(cat ".snap/$at/emptied")" = work ] || fail "a file that was emptied just after a save"

say "chmod and purge"
for save in 'mv f f~; echo new > f; rm f~' 'cp f f~; echo new > f; rm f~' 'cp f .f.swp; sed -i s/secret/new/ f; rm .f.swp'; do
  cd "$(mktemp -d "$M1/edit.XXXXXX")"
  chmod 755 .
  echo secret > f
  sh -c "$save"
  mv f renamed
  copy=$("$DFS" trash ls --json | python3 -c 'import json, sys; print(json.load(sys.stdin)["entries"][0]["path"])')
  old=.snap/$("$DFS" log "$copy" | awk 'NR == 2 { print $1 }')/${copy##*/}
  stranger grep -q secret "$old"
  chmod 600 renamed
  ends_with 1 denied stranger cat "$old"
  "$DFS" trash purge renamed --yes > /dev/null
  [ ! -e "$old" ] || fail "$save: the purge has left $copy"
done

say "a mount of a subdirectory, with another name for .snap"
cd "$M1"
mkdir -p public/dir private "$ROOT/sub"
echo harmless | tee public/{moved,linked,open,unchanged} > public/dir/f
"$DFS_MOUNT" "$ROOT/sub" --nameserver "$(member nameservers address)" -o subdir=/public,snapdir=.history
at=$(moment)
python3 - << 'END'
import os
files = {name: open('public/' + name, 'ab', 0) for name in ('moved', 'linked', 'open', 'dir/f')}
os.link('public/linked', 'private/linked')
for name, file in files.items():
    top = name.split('/')[0]
    os.unlink('public/' + name) if name in ('linked', 'open') else os.rename('public/' + top, 'private/' + top)
    file.write(b'secret')
os.utime('private/moved', (1, 1))
END
mv public/unchanged private
if grep -rs secret "$ROOT/sub/.history/$at" | grep .; then fail "bytes that were written elsewhere"; fi
grep -q harmless "$ROOT/sub/.history/$at/unchanged"
"$DFS" trash restore "$ROOT/sub" --all > /dev/null 2>&1 || true
"$DFS" restore "$ROOT/sub" --at "$at" > /dev/null
if grep -r secret public; then fail "they were restored"; fi
grep -q secret ".snap/$at/public/moved"
echo file > "$ROOT/sub/.snap"
"$DFS" umount "$ROOT/sub"

say "a real .snap"
install -d -o 7 -g 7 home
echo text | tee home/same > home/changed
at=$(moment)
stranger sh -ec 'mkdir -p home/.snap; cd home/.snap; echo x > conf; mkdir etc; ls -la .. . > /dev/null; /bin/pwd; chmod 700 .'
[ "$(stat -c '%u %a' "$M2/home/.snap") $(cat "$M2/home/.snap/conf")" = "7 700 x" ] || fail "it is not stored"
for mount in "$M1" "$M2"; do cmp home/same "$mount/home/.snap/$at/same"; done
echo else > home/changed
later=$(moment)
identity() { stat -c '%i %z' "home/.snap/$1"; }
[ "$(identity "$at/same")" = "$(identity "$later/same")" ] || fail "an unchanged file has two identities"
ends_with 1 "changed differ" diff -rq "home/.snap/$at" "home/.snap/$later"
rm -r home
"$DFS" trash restore home
"$DFS" restore home --at "$later" --to home2
[ "$(stat -c %u:%a {home,home2}/.snap/{,conf} | xargs)" = "7:700 7:644 7:700 7:644" ] || fail "it is not restored"

say "a .snap that a program asked to be private, and one in which another user stores a time"
install -d -o 7 -g 7 home3
stranger sh -ec 'mkdir -p -m 700 home3/.snap; echo token > home3/.snap/auth'
[ "$(stat -c %a "$M2/home3/.snap")" = 700 ] || fail "others can read it"
install -d -m 1777 shared
echo real > shared/f
planted=$(moment)
mkdir "$ROOT/plain"
"$DFS_MOUNT" "$ROOT/plain" --nameserver "$(member nameservers address)" -o snapdir=none
stranger sh -ec "cd $ROOT/plain/shared; mkdir -p .snap/$planted; echo fake > .snap/$planted/f"
[ "$(cat "$M2/shared/.snap/$planted/f")" = real ] || fail "another user's file poses as history"

say "a file and a link named .snap are copied and restored"
mkdir -p "$ROOT"/plain/odd/{file,link}
echo text > "$ROOT/plain/odd/file/.snap"
ln -s /elsewhere "$ROOT/plain/odd/link/.snap"
cp -a "$ROOT/plain/odd" "$ROOT/odd"
"$DFS" cp -r "$ROOT/plain/odd" "$ROOT/plain/odd-copy"
"$DFS" put -r "$ROOT/odd" "$ROOT/plain/odd-put"
rm -r "$ROOT/plain/odd"
"$DFS" trash restore "$ROOT/plain/odd"
for tree in odd odd-copy odd-put; do diff -r --no-dereference "$ROOT/odd" "$ROOT/plain/$tree"; done
"$DFS" umount "$ROOT/plain"

say "after the grace period"
cd /
in_trash scratch || fail "a short-lived file is not kept"
dev down > /dev/null
DFS_KEEP_GRACE=1s up --stores 2 --mounts 2 --replicas 2
until_true 30 eval '! in_trash t/lock' || fail "a temporary file stays"
"$DFS" trash restore "$M1/t"
diff -r "$ROOT/t" "$M2/t"
fsck_clean
