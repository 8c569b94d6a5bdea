#!/bin/bash
# Mounts and stores reach the stores of their machine through local sockets, with the rights that they have over TCP. A user who takes a
# socket's name or relays between sockets sees no data. Programs fall back to TCP without the socket, and return to it.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/cluster/lib/group.sh
. "$here/lib/group.sh"
unset DFS_NO_LOCAL_SOCKET
up --closed --stores 2 --mounts 1 --replicas 2
ns=$(member nameservers address)
other_user=(setpriv --reuid 1500 --regid 1500 --clear-groups)
squatter=
extra_cleanup() { [ -z "$squatter" ] || kill "$squatter"; }

socket_of() { echo "dfs-store/$(of "$1" address)"; }
local_connections() { status_page "http://$(of "$1" http)/metrics" | awk '$1 == "dfs_store_local_connections" { print $2 }'; }
all_local_connections() { echo $(($(local_connections store1) + $(local_connections store2))); }
fewer_local_connections_than() { [ "$(all_local_connections)" -lt "$1" ]; }
has_no_tcp() { [ -z "$(ss -Htn state established dst "$(of "$1" address)")" ]; }
has_tcp() { ! has_no_tcp "$1"; }
has_local_connections() { [ "$(local_connections "$1")" -gt 0 ]; }
uses_socket() {
  until_true 30 has_local_connections "$1" || fail "$1 has no local connections"
  until_true 20 has_no_tcp "$1" || fail "$1 has TCP connections: $(ss -tnp dst "$(of "$1" address)")"
}
uses_tcp() {
  until_true 30 has_tcp "$1" || fail "$1 has no TCP connections"
  [ "$(local_connections "$1")" = 0 ] || fail "$1 has local connections"
}
transfer() { # NAME: the mount writes a file to both stores, and a command reads it
  await_healthy
  dd if="$ROOT/content" of="$M1/$1" bs=1M conv=fsync status=none
  "$DFS" sync "$M1"
  "$DFS" cat --nameserver "$ns" "/$1" | cmp - "$ROOT/content"
}
squat() { # [TARGET]: another user takes the name of store1's socket while that store is down
  dev kill store1
  : > "$ROOT/seen"
  "${other_user[@]}" python3 -I - "$(socket_of store1)" "$@" < "$here/security/socket_squatter.py" > "$ROOT/seen" &
  squatter=$!
  until_true 20 grep -qa listening "$ROOT/seen" || fail "the squatter does not listen"
  dev start store1
}
has_relayed() { [ "$(stat -c %s "$ROOT/seen")" -gt 1000 ]; }
end_squatter() {
  until_true 20 grep -qa accepted "$ROOT/seen" || fail "nobody has tried the squatter's socket"
  kill "$squatter"
  wait "$squatter" || true
  squatter=
}
seq -f 'confidential %.0f' 500000 > "$ROOT/content"

say "the sockets are used"
transfer first
uses_socket store1
uses_socket store2

say "a user without a key"
"${other_user[@]}" python3 -I - "$(socket_of store1)" << 'END'
import socket, sys
stranger = socket.socket(socket.AF_UNIX)
stranger.settimeout(30)
stranger.connect('\0' + sys.argv[1])
stranger.sendall(b'DFS1' + bytes(20))
try:
    assert stranger.recv(1) == b'', 'the store answers without TLS'
except ConnectionResetError:
    pass
END

say "a restricted key, until it is revoked"
mkdir "$M1/inside" "$ROOT/web"
"$DFS" sync "$M1"
before=$(all_local_connections)
ask invite client --path /inside 2> /dev/null | DFS_KEYS=$ROOT/keys-web "$DFS" join --key-only --name web > /dev/null
DFS_KEYS=$ROOT/keys-web "$DFS_MOUNT" "$ROOT/web" --nameserver "$ns" --log-file "$ROOT/c/log/web.log"
dd if="$ROOT/content" of="$ROOT/web/file" bs=1M conv=fsync status=none
[ "$(ls -A "$ROOT/web")" = file ] || fail "the restricted mount shows $(ls -A "$ROOT/web")"
with_web=$(all_local_connections)
[ "$with_web" -gt "$before" ] || fail "the restricted mount does not use the sockets"
ask machine revoke web --yes > /dev/null
until_true 20 fewer_local_connections_than "$with_web" || fail "the revoked mount keeps its connections"
ends_with 1 "Permission denied" timeout 20 touch "$ROOT/web/new"
timeout 20 umount "$ROOT/web"
cmp "$ROOT/content" "$M1/inside/file"

say "another user relays to a store with the same key"
squat "$(socket_of store2)"
transfer relayed
uses_tcp store1
until_true 20 has_relayed || fail "no handshake was relayed"
end_squatter
! grep -qa 'DFS1\|confidential' "$ROOT/seen" || fail "the relay has seen plain frames"
grep -q 'no local socket' "$ROOT"/c/log/store1.* || fail "the store does not say that it lacks its socket"

say "another user takes the name and is silent"
squat
transfer squatted
uses_tcp store1
end_squatter

say "turned off"
dev kill store1
DFS_NO_LOCAL_SOCKET=true dev start store1
transfer off
uses_tcp store1
! grep -q "@$(socket_of store1)\$" /proc/net/unix || fail "the socket exists"

say "back after a restart"
dev kill store1
dev start store1
transfer back
uses_socket store1
fsck_clean
