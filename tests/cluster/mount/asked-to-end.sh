#!/bin/bash
# Whoever asks a mount to end, the end of a session, a terminal or a shutdown, what was written is saved: also when all processes of an
# embedded cluster are asked at the same moment. Until it is mounted a mount stays in the process group that asked for it (an automount
# lets no other one pass), afterwards it is in nobody's session.
. "$(dirname "$0")/../lib.sh"
up --stores 1 --mounts 1 --replicas 1
ns=$(python3 -c "import json; print(json.load(open('$ROOT/c/cluster.json'))['nameservers'][0]['address'])")
A=$ROOT/a
mkdir "$A"
gone() { ! kill -0 "$1" 2> /dev/null && ! grep -qF " $A " /proc/self/mountinfo; }
mnt() { "$@" "$DFS_MOUNT" "$A" --nameserver "$ns" --log-file "$ROOT/a.log"; }

for signals in "HUP" "TERM HUP" "HUP TERM" "INT" "QUIT" "PWR" "TERM HUP TERM INT"; do
  mnt env
  pid=$(pid_of_mount "$A")
  echo "$signals" > "$A/f"
  for signal in $signals; do kill "-$signal" "$pid"; done
  until_true 20 gone "$pid" || fail "$signals: the mount goes on"
  [ "$(cat "$M1/f")" = "$signals" ] || fail "$signals: lost what was written"
done

say "who starts it deaf to SIGHUP wants it so"
mnt nohup 2> /dev/null
pid=$(pid_of_mount "$A")
kill -HUP "$pid"
echo there > "$A/f"
[ "$(cat "$M1/f")" = there ] || fail "nohup: it has ended"
kill -TERM "$pid"
until_true 20 gone "$pid" || fail "the mount goes on"

say "daemons end as asked, too"
for signal in HUP TERM QUIT; do
  pid=$(member stores pid)
  kill "-$signal" "$pid"
  until_true 20 eval "! kill -0 $pid 2> /dev/null" || fail "a store does not hear $signal"
  grep "stopping" "$ROOT/c/log/store1.log" | tail -n 1 | grep -q "signal $(kill -l "$signal")\b" || fail "$signal: a store has not stopped, but died"
  dev start store1
done

say "the process group while it is being mounted"
mounting() { pgrep -f -- "dfs-mount $A "; }
each_name_server stop
mnt env & waiting=$!
until_true 10 eval '[ "$(mounting | wc -l)" = 2 ]' || fail "no process that mounts"
[ "$(for p in $(mounting); do ps -o pgid= -p "$p"; done | sort -u | wc -l)" = 1 ] || fail "it mounts from another process group"
each_name_server cont
wait $waiting || fail "not mounted"
pid=$(pid_of_mount "$A")
[ "$(ps -o sid= -p "$pid" | tr -d ' ')" = "$pid" ] || fail "it stays in the session of who has mounted it"
"$DFS" umount "$A"

say "an embedded cluster, all of which is asked at once"
"$DFS_MOUNT" "$A" --data "$ROOT/data" --log-file "$ROOT/a.log" > /dev/null
echo embedded > "$A/f"
all=$(pid_of_mount "$A" && cat "$ROOT/data/run/ready" && jq '.[][0]' "$ROOT/data/run/pids.json") # the keeper, and its daemons
[ "$(echo "$all" | wc -l)" -ge 6 ] || fail "not all of it is found: $all"
for signal in TERM HUP; do echo "$all" | xargs kill "-$signal" 2> /dev/null || true; done # some are quick
until_true 30 eval '! pgrep -f -- "$ROOT/data" > /dev/null' || fail "$(pgrep -af -- "$ROOT/data")"
"$DFS_MOUNT" "$A" --data "$ROOT/data" --log-file "$ROOT/a.log" > /dev/null
[ "$(cat "$A/f")" = embedded ] || fail "an embedded cluster has lost what was written"
"$DFS" umount "$A"
