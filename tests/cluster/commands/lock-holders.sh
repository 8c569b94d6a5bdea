#!/bin/bash
# `dfs locks` names users, also under a new leader. `dfs why` tells a user whose lock she waits for, also on a restricted machine, and
# tells other users nothing.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
up --closed --stores 1 --mounts 2 --replicas 1
admit_users
install -d -m 1777 "$M1/work"
install -m 666 /dev/null "$M1/work/db"
mount_restricted /work
start() { setpriv --reuid "$1" --regid "$1" --clear-groups "${@:2}" & disown; } # UID COMMAND...
listed() { ask locks --json | jq -e "any(.locks[]; $1)" > /dev/null; }
told() { user_dfs "$1" why "$2" | tr '\n' ' ' | grep -q "$3"; } # UID PID WORDS

start 1501 flock -F "$M1/work/db" sleep 600
holder=$!
until_true 30 listed '.uid == 1501 and (.waiting | not)' || fail "$(ask locks)"
ends_with 0 'held .* 1501 .*/work/db' ask locks
restart_leader
until_true 60 listed '.uid == 1501 and (.waiting | not)' || fail "after a failover: $(ask locks)"

for file in "$M2/work/db" "$ROOT/restricted/db"; do
  say "$file"
  start 1502 flock "$file" true
  waiter=$!
  until_true 30 listed ".pid == $waiter and .uid == 1502 and .waiting" || fail "$(ask locks)"
  until_true 30 told 1502 "$waiter" "waits for the lock of 1501 on $(hostname), process $holder" || fail "$(user_dfs 1502 why "$waiter" 2>&1)"
  until_true 30 told 1503 "$waiter" 'waits for the lock of another program' || fail "$(user_dfs 1503 why "$waiter" 2>&1)"
  kill "$waiter"
done
kill "$holder"
