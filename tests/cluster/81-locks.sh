#!/bin/bash
# Locks between mounts: a lock that is waited for survives restarts of the name server, passes on when its holder ends, its mount is
# killed or its machine is cut off for good; a killed waiter ends at once; `dfs locks` shows all of it.
. "$(dirname "$0")/lib.sh"
up --stores 2 --mounts 2 --replicas 2
mkdir "$M1/locks"

held() { "$DFS" locks --root "$ROOT/c" --json | python3 -c '
import json, sys
locks = json.load(sys.stdin)["locks"]
sys.exit(0 if len([l for l in locks if l["path"] == sys.argv[1] and l["waiting"] == (sys.argv[2] == "waits")]) == int(sys.argv[3]) else 1)' "$@"; }
expect_held() { until_true 30 held "$@" || { "$DFS" locks --root "$ROOT/c"; fail "not so: $*"; }; }

say "a named lock, as a program uses it"
flock "$M1/locks/job" sh -c "echo start >> '$M1/log'; sleep 6; echo end >> '$M1/log'" & first=$!
expect_held /locks/job held 1
flock -n "$M2/locks/job" true && fail "two have it"
flock "$M2/locks/job" sh -c "echo next >> '$M2/log'" || fail "the second did not get it"
wait $first
[ "$(tr '\n' ' ' < "$M1/log")" = "start end next " ] || fail "not one after the other: $(cat "$M1/log")"
expect_held /locks/job held 0

say "the name server is killed while one waits"
flock "$M1/locks/job" sh -c "until [ -e '$ROOT/enough' ]; do sleep 0.1; done" & first=$!
expect_held /locks/job held 1
flock "$M2/locks/job" true & second=$!
expect_held /locks/job waits 1
for i in 1 2; do
  restart_leader 1
  expect_held /locks/job held 1
  expect_held /locks/job waits 1
done
kill -0 $second || fail "the wait has ended"
"$DFS" locks "$M2/locks/job" | grep -q flock || fail "dfs locks PATH shows nothing"
touch "$ROOT/enough"
wait $first || fail "the holder saw an error"
wait $second || fail "the waiter saw an error"

say "a killed waiter"
flock "$M1/locks/job" sleep 3 & first=$!
expect_held /locks/job held 1
flock "$M2/locks/job" true & second=$!
expect_held /locks/job waits 1
start=$SECONDS
kill -9 $second
wait $second && fail "it was killed"
[ $((SECONDS - start)) -le 1 ] || fail "it took $((SECONDS - start)) s to die"
expect_held /locks/job waits 0
wait $first

say "1500 wait on two mounts, hold up nobody else, and each gets it"
timeout 60 python3 - "$M1" "$M2" <<'P' || fail "they do not all get it"
import fcntl, os, sys, threading
mounts, count, got = sys.argv[1:3], 1500, []


def lock(mount):
    with open(f'{mount}/locks/job') as f:
        fcntl.flock(f, fcntl.LOCK_EX)
        got.append(mount)


with open(f'{mounts[0]}/locks/job') as held:
    fcntl.flock(held, fcntl.LOCK_EX)
    threading.stack_size(128 << 10)
    waiters = [threading.Thread(target=lock, args=(mounts[i % 2],)) for i in range(count)]
    for waiter in waiters:
        waiter.start()
    for mount in mounts:
        with open(f'{mount}/locks/other', 'a') as other:
            fcntl.flock(other, fcntl.LOCK_EX)
    assert not got
for waiter in waiters:
    waiter.join()
assert len(got) == count
P

say "a killed holder, also while the name server is away"
flock "$M1/locks/job" sleep 60 & first=$!
expect_held /locks/job held 1
end_of() { # of flock, and of its command, which has the lock too
  pkill -9 -P "$1" || true
  kill -9 "$1" 2> /dev/null || true
}
end_of $first
timeout 5 flock "$M2/locks/job" true || fail "the lock of a killed process is still there"
flock "$M1/locks/job" sleep 60 & first=$!
expect_held /locks/job held 1
each_name_server kill
end_of $first
until_true 5 sh -c "! kill -0 $first 2> /dev/null" || fail "it does not die while the name server is away"
each_name_server start
timeout 30 flock "$M2/locks/job" true || fail "the lock of a killed process is still there after a restart"

say "the holder's mount is stopped, as if its machine were cut off"
flock "$M1/locks/job" sleep 60 & first=$!
expect_held /locks/job held 1
pid=$(member mounts pid)
kill -STOP "$pid"
start=$SECONDS
timeout 60 flock "$M2/locks/job" true || fail "the lock of a mount that is cut off is still there"
[ $((SECONDS - start)) -ge 5 ] || fail "it passed on before the session had ended"
[ $((SECONDS - start)) -le 30 ] || fail "it took $((SECONDS - start)) s"
kill -CONT "$pid"
end_of $first

say "the holder's mount is killed"
flock "$M1/locks/job" sleep 60 & first=$!
expect_held /locks/job held 1
dev kill mount1
timeout 5 flock "$M2/locks/job" true || fail "the lock of a killed mount is still there"
end_of $first
dev start mount1
timeout 20 flock "$M1/locks/job" true || fail "the new mount cannot lock"
fsck_clean
