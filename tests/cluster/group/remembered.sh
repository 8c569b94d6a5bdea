#!/bin/bash
# A machine that is configured with name1 alone remembers the other members: mounts, gateways and commands start while name1 is down,
# and the death of a mount is reported. Nothing is written for a single name server.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/group.sh"
. "$here/lib/http.sh"
up --nameservers 1 --stores 1 --mounts 1
first=$(of name1 address)
mkdir "$ROOT/m"
mount_by_first() { "$DFS_MOUNT" "$ROOT/m" --nameserver "$first" -o norecover --log-file "$ROOT/c/log/m.log"; }
mount_by_first
echo text > "$ROOT/m/f"
[ ! -e "$DFS_STATE_DIR" ] || fail "a single name server is remembered"

say "a running mount learns of new members"
up --nameservers 3
until_true 10 grep -rqs "$(of name3 address)" "$DFS_STATE_DIR" || fail "name3 is not remembered"
"$DFS" umount "$ROOT/m"
TOKEN=$(ask token create nobody --read-only)
dev kill name1

say "without name1"
ends_with 0 "name1 .*unreachable" "$DFS" status --nameserver "$first"
ends_with 0 text "$DFS" cat "$first:/f"
ends_with 6 "cannot be reached" env DFS_STATE_DIR=/proc/none "$DFS" status --nameserver "$first"
mount_by_first
[ "$(cat "$ROOT/m/f")" = text ]
"$DFS" serve http --nameserver "$first" --listen 127.0.0.1:0 --log-file "$ROOT/c/log/http.log" > "$ROOT/url" &
until_true 20 test -s "$ROOT/url" || fail "the gateway does not start"
URL=$(sed 's/^serving //; s,/$,,' "$ROOT/url")
expect 200 /f
expect 200 /.dfs/ -H 'Accept: text/html'
body_has "tolerates no further failure"
kill $!

say "a killed mount's lock passes on long before its session would end"
flock "$ROOT/m/f" sh -c "touch '$ROOT/locked'; exec sleep 60" &
until_true 10 test -e "$ROOT/locked" || fail "no lock"
! flock -n "$M1/f" true || fail "the lock does not hold"
kill -9 "$(pid_of_mount "$ROOT/m")"
timeout 6 flock "$M1/f" true || fail "the lock is still held"
pkill -P $!
