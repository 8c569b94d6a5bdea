#!/bin/bash
# An open cluster is converted, and its key rotated, while a client writes and verifies. At each step the command, the leader and a store
# are killed. Nothing is lost, and no program but the killed ones is restarted.
. "$(dirname "$0")/../lib/machines.sh"
machines 4
says host1 "dfs init --open --replicas 2" 'created a cluster'
for n in 2 3; do says host$n "dfs join host1 --no-mount" started; done
says host4 "dfs join host1 --no-store" mounted
members_are host1 host1 host2 host3
says host1 "dfs status" '^security open'
ends_with 1 'dfs security prepare' on host1 "dfs invite client"
ends_with 1 'dfs security prepare' on host1 "dfs security on"

on host4 "echo \$\$ > /run/load.pid; exec python3 $here/load.py /mnt/dfs/load /srv/journal 900" > "$ROOT/load.out" 2>&1 &
load=$!
progresses() {
  local before
  before=$(grep -c synced "$ROOT/host4/srv/journal")
  has_more() { [ "$(grep -c synced "$ROOT/host4/srv/journal")" -gt "$before" ]; }
  until_true 40 has_more || fail "the load has stopped: $(cat "$ROOT/load.out")"
}
until_true 20 grep -qs synced "$ROOT/host4/srv/journal"

restart() { # MACHINE DAEMON: killed, and started as `dfs join` does it
  on "$1" "kill -9 \$(cat /run/dfs/$2.pid)
    while [[ \$(ps -o stat= -p \$(cat /run/dfs/$2.pid)) = [^Z]* ]]; do sleep 0.02; done
    setsid $ROOT/programs/$2 --config /etc/dfs/$3.toml --log-file /var/log/dfs/$2.log > /dev/null 2>&1 &
    echo \$! > /run/dfs/$2.pid"
}
leader() { on host1 "dfs group ls" 2> /dev/null | awk '$3 ~ /^leader/ { print $1 }' | grep .; }
under_fire() { # MACHINE COMMAND WORDS: it is killed once, and runs again while the leader and a store are killed
  local old running delay=0.0$((RANDOM % 9 + 1))
  say "${2%% dfs-invite*} on $1, killed after $delay s"
  old=$(until_true 30 leader)
  on "$1" "timeout -s KILL $delay $2" > /dev/null 2>&1 || true
  says "$@" &
  running=$!
  sleep $delay
  restart "$old" dfs-nameserver name
  restart host$((RANDOM % 3 + 1)) dfs-storaged store
  wait $running
  progresses
}

under_fire host1 "dfs security prepare" 'dfs security on'
servers=$(said_join 1)
clients=$(said_join 2)
says host1 "dfs security status" 'converting'
under_fire host2 "dfs join $servers" 'its key'
says host3 "dfs join $servers" 'has joined as a server'
ends_with 8 host4 on host1 "dfs security on"
says host4 "dfs join $clients" 'has joined as a client'
all_use_keys() { grep -q 'Everything uses a key' <<< "$(on host1 "dfs security status")"; }
until_true 30 all_use_keys || fail "$(on host1 "dfs security status")"

under_fire host1 "dfs security on" 'RECOVERY PHRASE'
phrase=$(said_phrase)
denied host4 "DFS_KEYS=/srv/none dfs status" 'dfs invite'
says host1 "dfs security prepare" 'secure already'
install "$DFS" "$ROOT/dfs"
says host4 "setpriv --reuid 1500 --regid 1500 --clear-groups $ROOT/dfs ls /mnt/dfs" load

unused=$(invite host1 client)
under_fire host2 "dfs security rotate" 'NEW RECOVERY PHRASE'
rotated=$(said_phrase)
[ "$rotated" != "$phrase" ] && [ "$rotated" = "$(on host3 "dfs security phrase")" ] || fail "not the new phrase"
denied host4 "DFS_KEYS=/srv/none dfs join --key-only $unused" 'dfs invite'

say "nothing is lost"
kill -0 $load || fail "the load has failed: $(cat "$ROOT/load.out")"
on host4 'kill "$(cat /run/load.pid)"'
wait $load || true
says host1 "timeout 60 python3 $here/load.py verify /mnt/dfs/load $ROOT/host4/srv/journal" 'promises kept'
members_are host4 host1 host2 host3
becomes host1 "s['health']['state'] == 'ok'"
says host3 "dfs fsck" ' 0 errors'
no_secret_in_logs
