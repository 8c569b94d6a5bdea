#!/bin/bash
# WebDAV's own clients work: litmus passes whole, davfs2 and rclone copy a tree. Locks hold on every gateway.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
up --stores 2 --replicas 2 --mounts 1
make_home
gateway two
second=$URL
gateway one
cd "$ROOT"

say litmus
timeout 120 litmus -k "$URL/" anybody "$TOKEN" | tr '\r' '\n' > litmus.out
grep -a summary litmus.out
! grep -aE -A1 'FAIL|WARNING|SKIPPED' litmus.out || fail "litmus complains"
same "$(grep -ac ' 0 failed' litmus.out)" 5

say "locks between gateways"
expect 201 /d -X MKCOL
expect 201 /d/f -X LOCK -d "$LOCKINFO"
lock=$(field lock-token)
URL=$second expect 423 /d/f -X PUT -d text
URL=$second expect 423 /d -X DELETE
URL=$second expect 204 /d/f -X PUT -d text -H "If: ($lock)"
URL=$second expect 200 /d/f -X LOCK -H "If: ($lock)" -H 'Timeout: Second-1'
until_true 5 answers 204 /d -X DELETE || fail "a lock outlives its time"

cp -a /usr/include/linux/netfilter tree
head -c 5000000 /dev/urandom > tree/big
: > tree/empty
echo odd > "tree/a b&c%2F<ü>#?+'.txt"

say rclone
remote() { rclone --config /dev/null --webdav-url "$URL" --webdav-vendor owncloud --webdav-bearer-token "$TOKEN" -q --retries 1 "$@"; }
remote copy tree :webdav:first
remote move :webdav:first :webdav:rclone
diff -r tree "$D/rclone"
same "$(stat -c %Y "$D/rclone/xt_mark.h")" "$(stat -c %Y tree/xt_mark.h)"
remote check --download tree :webdav:rclone
remote purge :webdav:rclone
test ! -e "$D/rclone"

say davfs2
chmod 755 "$ROOT"
mkdir dav
through_davfs() { # COMMAND...: on a new mount with an empty cache, so that all it reads comes from the gateway
  install -d -g davfs2 -m 775 "cache-$1"
  printf '%s\n' "cache_dir $ROOT/cache-$1" 'delay_upload 0' 'buf_size 64' > davfs2.conf
  mount -t davfs "$URL/" "$ROOT/dav" -o "conf=$ROOT/davfs2.conf,username=anybody" <<< "$TOKEN" > /dev/null
  "$@"
  umount dav > /dev/null
}
through_davfs cp -a tree dav/copy
diff -r tree "$D/copy"
through_davfs diff -r tree dav/copy
