#!/bin/bash
# Daemons tell systemd when they have started (Type=notify), and never make the boot wait for another machine.
. "$(dirname "$0")/../lib.sh"
export NOTIFY_SOCKET=$ROOT/notify
python3 -u -c '
import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
while True:
    print(s.recv(999).decode().replace("\n", " "))' "$NOTIFY_SOCKET" > "$ROOT/told" &
until_true 10 test -S "$NOTIFY_SOCKET"
has() { [ "$(grep -c "^READY=1 STATUS=$2" "$ROOT/told")" = "$1" ]; }
told() { until_true 30 has "$@" || fail "not $1 times '$2': $(cat "$ROOT/told")"; }
ns=unix:$ROOT/name.sock
name_server=("$DFS_BUILD/nameserver/dfs-nameserver" --data "$ROOT/name" --listen "$ns" --http "unix:$ROOT/name.http" --log-level error)

ends_with 1 "no cluster" "${name_server[@]}"
[ ! -s "$ROOT/told" ] || fail "a failed start was reported as ready"

"$DFS_BUILD/storaged/dfs-storaged" --data "$ROOT/store" --nameserver "$ns" --listen "unix:$ROOT/store.sock" --log-level error &
told 1 waiting
"${name_server[@]}" --create --replicas 1 &
told 2 listening
[ -S "$ROOT/name.sock" ] && [ -S "$ROOT/store.sock" ] || fail "ready before listening"

"$DFS_BUILD/tools/dfs-http" --nameserver "unix:$ROOT/absent.sock" --listen "unix:$ROOT/http.sock" --log-level error &
told 3 listening
[ -S "$ROOT/http.sock" ] || fail "the gateway is ready before listening"

"$DFS_BUILD/tools/dfs-s3" --nameserver "unix:$ROOT/absent.sock" --listen "unix:$ROOT/s3.sock" --log-level error &
told 4 listening
[ -S "$ROOT/s3.sock" ] || fail "the S3 gateway is ready before listening"
