#!/bin/bash
# A restricted machine mounts its subtree as /, where ordinary programs work. Read-only, a fixed user and root squash hold, and a revoked
# machine gets errors instead of hanging.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
up --closed --stores 2 --mounts 1 --replicas 2
chmod 755 "$ROOT" "$ROOT/c"
ns=$(member nameservers address)
T=$M1/projects/x
as() { DFS_KEYS=$ROOT/keys-$1 "${@:2}"; }
enroll() { # NAME OPTION...
  local invitation
  invitation=$(ask invite client "${@:2}" | grep -o 'dfs join [^ ]*' | tail -n 1 | cut -d' ' -f3)
  as "$1" "$DFS" join --key-only "$invitation" > /dev/null
}
mount_as() { # NAME OPTION...: at $ROOT/NAME
  enroll "$@"
  mkdir "$ROOT/$1"
  as "$1" "$DFS_MOUNT" "$ROOT/$1" --nameserver "$ns" --log-file "$ROOT/c/log/$1.log"
}
append() { echo more >> "$1"; }
mkdir -p "$T/sub" "$M1/other"
echo secret > "$M1/other/secret"
echo hello > "$T/sub/hello"
"$DFS" keep "$M1" --min-age 0s > /dev/null

say "ordinary work in a subtree"
mount_as web --path /projects/x
W=$ROOT/web
[ "$(ls -A "$W")" = sub ] || fail "the root shows $(ls -A "$W")"
tar -C "$here/../.." -c docs/design | tar -C "$W" -x
diff -r "$here/../../docs/design" "$T/docs/design"
(cd "$W/docs" && git init -q . && git add . && git -c user.name=t -c user.email=t@t commit -q -m first && git gc -q && git fsck)
[ "$(sqlite3 "$W/db" 'pragma journal_mode=wal; create table t(x); insert into t values (42); select x from t' | tail -n 1)" = 42 ]
head -c 9M /dev/urandom > "$ROOT/big"
cp "$ROOT/big" "$W/big"
cp "$W/big" "$W/copy"
append "$W/copy"
cmp "$ROOT/big" "$T/big"
cmp <(cat "$ROOT/big"; echo more) "$T/copy"
python3 - "$W" << 'END'
import os, sys, time
os.mkdir(sys.argv[1] + '/gone')
fd = os.open(sys.argv[1] + '/gone/file', os.O_RDWR | os.O_CREAT)
os.unlink(sys.argv[1] + '/gone/file')
os.rmdir(sys.argv[1] + '/gone')
time.sleep(1.5)
os.write(fd, b'unlinked')
os.fsync(fd)
assert os.pread(fd, 100, 0) == b'unlinked' and os.fstat(fd).st_nlink == 0
END

say "history and file commands"
sleep 0.2 && before=$(date -u +%FT%T.%NZ) && sleep 0.2
echo changed > "$W/sub/hello"
rm "$W/big"
[ "$(cat "$W/.snap/$before/sub/hello")" = hello ]
cmp "$ROOT/big" "$W/.snap/$before/big"
as web "$DFS" restore "$W/big" --at "$before" > /dev/null
cmp "$ROOT/big" "$T/big"
[ "$(as web "$DFS" ls --nameserver "$ns" /sub)" = hello ]
as web "$DFS" put --nameserver "$ns" "$ROOT/big" /put > /dev/null
cmp "$ROOT/big" "$T/put"
mkdir "$ROOT/sub"
as web "$DFS_MOUNT" "$ROOT/sub" --nameserver "$ns" --log-file "$ROOT/c/log/sub.log" -o subdir=/sub
[ "$(cat "$ROOT/sub/hello")" = changed ]
umount "$ROOT/sub"

say "no privileges"
install -m 4755 /usr/bin/id "$T/id"
ends_with 1 "not permitted" chmod u+s "$W/put"
ends_with 1 "not permitted" mknod "$W/null" c 1 3
ends_with 1 "not permitted" setfattr -n trusted.x -v 1 "$W/put"
ends_with 1 "not permitted" append "$W/id"
cp "$W/id" "$W/id-copy"
for mode in 2770 6660; do # a user's write clears the bits, and is not refused
  install -m $mode -o 1501 -g 1600 /dev/null "$T/marked"
  [ "$(stat -c %a "$W/marked")" = $mode ]
  setpriv --reuid 1502 --regid 1502 --groups 1600 sh -c "echo text >> $W/marked"
  [ "$(stat -c '%a %s' "$W/marked" "$T/marked" | uniq)" = "${mode:1} 5" ] || fail "$(stat -c '%a %s' "$W/marked" "$T/marked")"
done
ends_with 2 "Permission denied" setpriv --reuid 1502 --regid 1502 --clear-groups sh -c "echo text >> $W/id"
[ "$(stat -c %a "$T/id")" = 4755 ]

say "read-only"
mount_as reader --path /projects/x --read-only
cmp "$ROOT/big" "$ROOT/reader/big"
ends_with 0 '^ro,' findmnt -no OPTIONS "$ROOT/reader"
remount_in_kernel "$ROOT/reader" rw # the kernel is not what enforces it
ends_with 1 "Read-only" touch "$ROOT/reader/new"
ends_with 1 "Read-only" append "$ROOT/reader/big"

say "a fixed user"
install -d -o 1234 -g 1234 "$T/home"
install -m 600 "$M1/other/secret" "$T/private"
mount_as user --path /projects/x --as 1234:1234
cp "$ROOT/user/big" "$ROOT/user/home/mine"
[ "$(stat -c %u:%g "$T/home/mine")" = 1234:1234 ]
cmp "$ROOT/big" "$T/home/mine"
ends_with 1 "Permission denied" cat "$ROOT/user/private"
ends_with 1 "Permission denied" append "$ROOT/user/big"
ends_with 1 "Permission denied" touch "$ROOT/user/new"

say "root squash"
install -d -m 1777 "$T/tmp"
mount_as squashed --root-squash
S=$ROOT/squashed/projects/x
echo text > "$S/tmp/file"
[ "$(stat -c %u:%g "$T/tmp/file")" = 65534:65534 ]
ends_with 1 "Permission denied" cat "$S/private"
ends_with 1 "Permission denied" rm -f "$S/big"
install -m 660 /dev/null "$T/of-root"
ends_with 1 "Permission denied" setpriv --reuid 1234 --regid 0 --clear-groups tee -a "$S/of-root" < /dev/null
umount "$ROOT/reader" "$ROOT/user" "$ROOT/squashed"

say "tokens are out of reach"
mkdir -p "$M1/.dfs"
ends_with 5 "name another path" ask invite client --path /.dfs
ends_with 5 "restricted client" as squashed "$DFS" token ls --nameserver "$ns"
for gateway in dfs-http dfs-s3; do
  ends_with 1 "cannot be a gateway" as web timeout 20 "$DFS_BUILD/tools/$gateway" --nameserver "$ns" --listen 127.0.0.1:0
done

say "a mount from before its machine joined again"
mount_as widened --path /projects/x/sub
echo outer > "$M1/projects/hello"
enroll widened --path /projects
ends_with 1 "mount it again" as widened "$DFS" rm "$ROOT/widened/hello"
[ "$(cat "$M1/projects/hello")" = outer ]
umount "$ROOT/widened"

say "revocation"
ask machine revoke "$(ask machine ls --json | python3 -c '
import json, sys
machines = json.load(sys.stdin)["machines"]
print(next(m["id"] for m in machines if m.get("path") == "/projects/x" and not m.get("readOnly") and not m.get("user")))')" --yes > /dev/null
ends_with 1 "Permission denied" timeout 20 touch "$W/new"
ends_with 32 "was revoked" as web timeout 20 "$DFS_MOUNT" "$ROOT/sub" --nameserver "$ns"
timeout 20 umount "$W"
gone() { ! pgrep -f -- "$W" > /dev/null; }
until_true 20 gone || fail "the revoked mount does not end"
! grep 'could not be saved' "$ROOT"/c/log/{widened,web}.log || fail "a revoked mount reports a loss, but had nothing to save"
fsck_clean
