#!/bin/bash
# `dfs why` names what a call waits for: a lock, a machine that has the file, storage daemons, the name server. And a mount tells
# its numbers over HTTP.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 2 --replicas 2
waits() { # PID|PATH WORDS: it says so within some seconds
  until_true 8 says "$@" || fail "why $1 does not say \"$2\": $(timeout 20 "$DFS" why "$1" 2>&1)"
}
says() { timeout 20 "$DFS" why "$1" 2> /dev/null | tr '\n' ' ' | grep -q -e "$2"; }

mkdir "$M1/d"
echo one > "$M1/d/f"
[ "$("$DFS" why "$M1")" = "no calls are waiting there" ]

say "a lock"
flock "$M1/d/f" sleep 60 & holder=$!
until_true 5 sh -c "! flock -n '$M2/d/f' true"
flock "$M2/d/f" true & waiter=$!
waits $waiter "lock of $M2/d/f, for .* waits for the lock of .*:$M1, process"
waits "$M2/d" "flock ($waiter)"
[ "$("$DFS" why $$)" = "no calls are waiting there" ]
"$DFS" why $waiter --json | python3 -c "
import json, sys
calls = json.load(sys.stdin)['calls']
assert [(c['pid'], c['request'], c['path']) for c in calls] == [($waiter, 'lock', '$M2/d/f')], calls"
pkill -P $holder
wait $waiter

if [ -z "${DFS_WATCHED:-}" ]; then # who looks on has asked for the file before
  say "a file that another machine has"
  echo two > "$M1/d/g"
  "$DFS" sync "$M1" # so that the name server knows its name; its lease stays there for a while
  dev stop mount1
  cat "$M2/d/g" > "$ROOT/out" & reader=$!
  waits $reader "holds an exclusive lease on /d.*, which is being recalled"
  dev cont mount1
  wait $reader
  [ "$(cat "$ROOT/out")" = two ]
fi

say "storage daemons"
head -c 1M /dev/urandom > "$M1/d/big"
sync "$M1/d/big"
dev stop store1
dev stop store2
cat "$M2/d/big" > "$ROOT/out" & reader=$!
waits $reader "waits for chain .*: store"
dev cont store1
dev cont store2
wait $reader

say "the name server"
each_name_server stop
stat "$M2/d/none" > "$ROOT/out" 2>&1 & asker=$!
waits $asker "waits for the name server"
waits "$M2" "waits for the name server"
each_name_server cont
wait $asker && fail "there is a file that nobody made"

say "a mount's pages"
dfs_mount=$DFS_BUILD/fuse-client/dfs-mount
ns=$(python3 -c "import json; print(json.load(open('$ROOT/c/cluster.json'))['nameservers'][0]['address'])")
mkdir "$ROOT/m"
"$dfs_mount" "$ROOT/m" --nameserver "$ns" -o "http=unix:$ROOT/pages" --log-file "$ROOT/m.log"
cat "$ROOT/m/d/f" > "$ROOT/out"
pages() { status_page -f --unix-socket "$ROOT/pages" "http://mount/$1"; }
pages metrics | grep '^dfs_mount_requests_total{request="lookup"} [1-9]' > /dev/null || fail "$(pages metrics)"
pages metrics | grep '^dfs_mount_attached 1' > /dev/null
[ "$(pages readyz)" = ok ] || pages readyz | grep -q . || fail "not ready"
pages status | python3 -c "import json, sys; assert json.load(sys.stdin)['client']['name']['attached']"
"$DFS" umount "$ROOT/m"
