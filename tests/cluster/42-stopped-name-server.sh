#!/bin/bash
# A name server that was stopped for a while (SIGSTOP, a suspended machine) takes nobody for dead when it goes on: what a mount has not
# synced is there, locks hold, stores stay in service.
. "$(dirname "$0")/lib.sh"
up --stores 2 --mounts 2 --replicas 2
until_true 60 healthy || fail "not healthy at first"
mkdir "$M1/locks"
exec 8> "$M1/locks/held"
flock 8
(flock "$M2/locks/held" true) 8>&- & waiter=$!
is_queued() { ask locks --json | jq -e 'any(.locks[]; .waiting)' > /dev/null; }
until_true 30 is_queued || fail "nobody waits for the lock"
echo unsynced > "$M1/f"
name_servers pid | xargs kill -STOP
(timeout 60 cat "$M2/f" > "$ROOT/read") 8>&- & reader=$!
sleep 12
name_servers pid | xargs kill -CONT
wait $reader || fail "no read"
[ "$(cat "$ROOT/read")" = unsynced ] || fail "a mount lost what it had not synced: '$(cat "$ROOT/read")'"
echo still >&8 || fail "a lock was lost"
kill -0 $waiter || fail "two have a lock"
exec 8>&-
wait $waiter || fail "a waiter saw an error"
if grep -h 'out of service\|a session is ended' "$ROOT"/c/log/name?.log; then fail "somebody was taken for dead"; fi
fsck_clean
