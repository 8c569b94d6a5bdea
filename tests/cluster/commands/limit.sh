#!/bin/bash
# `dfs limit` slows a user or a machine, on mounts, in a gateway and in file commands, and nobody else. Limits survive a remount, a new
# leader and a restore. Only lower bounds on time are checked; tests/fuse/request_pacer_test.cc has the exact rules.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/http.sh"
up --closed --stores 1 --mounts 1 --replicas 1
admit_users
W=$M1/work R=$ROOT/restricted
install -d -m 777 "$W" "$W/flat" "$W/shared" "$W"/tree/{1..50}
touch "$W"/flat/{1..120} "$W"/shared/old{1..500}
make_home
fill "$D/f" 3
fill "$W/f" 3
chmod 666 "$W/f"

limit() { ask limit "$@" > /dev/null; }
limits() { ask limit ls --json | jq -c "[.limits[] | $1]"; }
running=()
slowed() { # SECONDS COMMAND...: in the background
  (
    began=$(date +%s%N)
    "${@:2}" > /dev/null || fail "${*:2}"
    ms=$((($(date +%s%N) - began) / 1000000))
    [ $ms -ge $(($1 * 1000)) ] || fail "${*:2}: only $ms ms"
  ) &
  running+=($!)
}
await_slowed() {
  for job in "${running[@]}"; do wait "$job"; done
  running=()
}
is_delayed() { grep -q 'waits for a limit' <<< "$("$DFS" why "$1")"; }

say "mistakes"
ends_with 2 'either --user' ask limit set --ops 5
ends_with 2 'limit rm' ask limit set --user 1501
ends_with 2 'like 20M' ask limit set --user 1501 --write 20
ends_with 2 'like 30m' ask limit set --user 1501 --ops 5 --for soon
ends_with 4 'no user' ask limit set --user no-such-user --ops 5
ends_with 4 'no limit' ask limit rm --user 1501
ends_with 0 'no machine named typo' ask limit set --machine typo --ops 5 --for 10s

say "programs are slowed"
for uid in 1500 1501 1502 1503; do limit set --user $uid --ops 40 --read 1M --write 1M; done
limit set --user 1504 --calls 2 --for 2h
for uid in 1506 1507; do limit set --user $uid --ops 4; done
for uid in 1510 1511 1512 1513; do limit set --user $uid --ops 40; done
mount_restricted /work
gateway one
"$DFS" remount "$M1" > /dev/null # all three learn the limits as they attach
slowed 2 user 1501 find "$W/tree"
slowed 2 user 1502 rm -r "$W/flat"
slowed 2 user 1503 touch "$R"/new{1..40}
slowed 2 user 1501 cat "$R/f"
slowed 2 user 1502 dd if=/dev/zero of="$W/zeros" bs=1M count=3 status=none
slowed 2 user_dfs 1503 cat "$W/f"
slowed 2 http /f -f
slowed 2 http /copy -f -T "$D/f"
TOKEN=$(ask token create 1506:1506) slowed 2 http '/.dfs/tokens?label=[1-12]' -f -d ''
slowed 2 http '/.dfs/login?next=/[1-12]' -f -d "token=$(ask token create 1507:1507)"
uid=1510
for call in 'os.fchmod(f, 0o600)' 'os.ftruncate(f, i)' 'os.setxattr(f, "user.i", b"%d" % i)' 'fcntl.flock(f, (fcntl.LOCK_EX, fcntl.LOCK_UN)[i % 2])'; do
  slowed 2 user $((uid++)) /usr/bin/python3 -c "
import fcntl, os
f = os.open('$W/loop$uid', os.O_RDWR | os.O_CREAT)
for i in range(200): $call
os._exit(0)"
done
await_slowed
for uid in 1506 1507 1510 1511 1512 1513; do limit rm --user $uid; done
cmp "$D/f" "$D/copy"
cmp -n $((3 * MIB)) /dev/zero "$R/zeros"

say "others do not take turns with a limited user in one directory"
setpriv --reuid 1504 --regid 1504 --clear-groups rm -f "$W"/shared/old{1..500} &
remover=$!
until_true 60 is_delayed $remover || fail "rm is not delayed"
user 1505 mkdir "$W"/shared/new{1..500} "$R/shared/remote"
[ -e "$W/shared/old400" ] || fail "rm has kept up with mkdir"
has_row() { grep -q '1504 .* rm .* 2 ops/s' <<< "$(ask top)"; }
until_true 60 has_row || fail "$(ask top)"

say "a program that closes its files in exec keeps nobody from inspecting it"
setpriv --reuid 1504 --regid 1504 --clear-groups /usr/bin/python3 -c "
import os
f = os.open('$W/f', os.O_RDONLY)
copies = [os.dup(f) for _ in range(500)]
print('exec', flush=True)
os.execv('/bin/sleep', ['sleep', '600'])" > "$ROOT/sleeper" &
sleeper=$!
until_true 60 test -s "$ROOT/sleeper"
# Newer kernels flush before they take the lock, and there the closes may be delayed.
for _ in {1..10}; do
  timeout -s KILL 60 cat "/proc/$sleeper/maps" > /dev/null || fail "root waits for its closes"
  sleep 0.1
done
kill -KILL $sleeper

say "a remount and a new leader; the program stays killable"
"$DFS" remount "$M1" > /dev/null
restart_leader
until_true 60 is_delayed $remover || fail "rm is no longer delayed"
kill $remover
wait $remover || equal $? 143

say "a machine; removing its limit frees its programs"
limit set --machine restricted --write 1K
# shellcheck disable=SC2016
setpriv --reuid 1505 --regid 1505 --clear-groups bash -c 'until [ -e "$0.end" ]; do printf %4096s; done > "$0"' "$R/log" &
writer=$!
until_true 60 is_delayed $writer || fail "the machine is not limited"
ends_with 0 'removed the limit of machine restricted' ask limit rm --machine restricted
touch "$W/log.end"
wait $writer
user 1505 timeout 120 dd if=/dev/zero of="$R/log" bs=4k count=500 status=none

say "only administrators, with audit lines"
ends_with 5 '' user_dfs 1501 limit rm --user 1501 "$M1"
ends_with 5 'only root' as_uid 1501 "$ROOT/dfs" limit ls --nameserver "$(member nameservers address)"
ends_with 5 'restricted' "$DFS" limit rm --user 1501 "$R"
grep -q 'uid 0, outcome ok: set a limit of 2 ops/s for 2h on uid 1504' "$ROOT"/c/log/name*.log
grep -q 'uid 0, outcome ok: remove the limit on the machine restricted' "$ROOT"/c/log/name*.log

say "expiry, and a restored backup"
has_expired() { [ "$(limits .uid)" = '[1500,1501,1502,1503,1504]' ]; }
until_true 60 has_expired || fail "$(ask limit ls)"
saved=$(limits .)
ask dump "$ROOT/dump" > /dev/null
limit rm --user 1501
kill $GATEWAY
"$DFS" umount "$R"
dev down > /dev/null
rm -r "$ROOT"/c/name[0-9]
load_backup "$ROOT/dump" --data "$ROOT/c/name1" --yes > /dev/null
dev up > /dev/null
equal "$(limits .)" "$saved"
slowed 2 user 1501 cat "$W/f"
await_slowed
