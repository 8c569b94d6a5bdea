#!/bin/bash
# What a group of name servers costs, and how long programs pause when its leader goes.
#
#   tests/bench/group.sh pauses [FAULT...]   ROUNDS (20) of each fault: handover, sigterm, kill, machine; in network namespaces
#   tests/bench/group.sh cost                one name server against three, in turn for ROUNDS (5)
#   tests/bench/group.sh refill              a new member of a cluster with FILES (1000000) empty files; needs the target `loader`
#
# Needs root, and a machine on which nothing else runs.
: "${DFS_PROFILE:=single}"
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../cluster/lib.sh"
# shellcheck source=tests/cluster/lib/group.sh
. "$here/lib/group.sh"

summary() { # WORDS FILE: of the numbers in it
  sort -n "$2" | awk -v words="$1" '{ v[NR] = $1 }
    END { printf "%s: median %d ms, best %d, worst %d, of %d\n", words, (v[int((NR + 1) / 2)] + v[int(NR / 2) + 1]) / 2, v[1], v[NR], NR }'
}

probe() { on host4 python3 "$here/../bench/pause.py" "$ROOT/host4/mnt/probe" "$@"; }
restart() { # MACHINE
  until_true 30 has_ended "${NAMESERVER_PID[$1]}"
  start_nameserver "$1"
}
pause_of() { # FAULT LEADER
  case $1 in
    handover) probe "$DFS" group lead "$(a_follower)" --nameserver "$NAMESERVERS" ;;
    sigterm) probe kill -TERM "${NAMESERVER_PID[$2]}" && restart "$2" ;;
    kill) probe kill -KILL "${NAMESERVER_PID[$2]}" && restart "$2" ;;
    machine) probe nsenter -t "${MACHINE_PID[switch]}" --net ip link set "$2" nomaster && reconnect "$2" ;;
    *) fail "there is no fault $1" ;;
  esac
}
pauses() {
  local fault n
  . "$here/lib/partition.sh"
  machines_up
  mkdir "$ROOT/host4/mnt/probe"
  for n in 1 2 3; do # every mount holds something when its machine dies
    mkdir "$ROOT/host$n/mnt/own$n"
    while sleep 0.2; do date >> "$ROOT/host$n/mnt/own$n/log"; done > /dev/null 2>&1 &
  done
  [ $# -gt 0 ] || set -- handover sigterm kill machine
  for fault; do
    for _ in $(seq "${ROUNDS:-20}"); do
      pause_of "$fault" "$(leader)" >> "$ROOT/$fault.ms"
      await_complete 3
      await_healthy
    done
    summary "$fault" "$ROOT/$fault.ms"
  done
}

timed() { # NAME COMMAND...: until all is on the disks
  local start
  start=$(now_ms)
  "${@:2}"
  "$DFS" sync "$M1"
  "$DFS" sync "$M2"
  echo $(($(now_ms) - start)) >> "$ROOT/$1.ms"
}
create() { # COUNT SYNCED PREFIX...: empty files, with the prefixes in turn
  python3 - "$@" << 'P'
import os, sys
prefixes = sys.argv[3:]
for i in range(int(sys.argv[1])):
    file = os.open(f'{prefixes[i % len(prefixes)]}{i}', os.O_WRONLY | os.O_CREAT)
    if sys.argv[2] == 'synced':
        os.fsync(file)
    os.close(file)
P
}
cost() {
  local count kind
  tar -cf "$ROOT/tree.tar" -C /usr/include c++ linux
  echo "the tree has $(tar -tf "$ROOT/tree.tar" | wc -l) entries"
  for _ in $(seq "${ROUNDS:-5}"); do
    for count in 1 3; do
      up --nameservers $count --stores 2 --mounts 2 --replicas 2
      mkdir "$M1"/{own,synced,shared}
      timed untar$count tar -xf "$ROOT/tree.tar" -C "$M1/own"
      timed create$count create 10000 unsynced "$M1/own/"
      timed synced$count create 500 synced "$M1/synced/"
      timed shared$count create 1000 unsynced "$M1/shared/" "$M2/shared/"
      dev down
      rm -r "$ROOT/c"
    done
  done
  for kind in untar create synced shared; do
    for count in 1 3; do summary "$kind with $count" "$ROOT/$kind$count.ms"; done
  done
}

refill() {
  local count id start
  DFS_BACKUP_EVERY=0 up --stores 1 --mounts 1
  "$DFS_BUILD/tests/loader" "$(of name1 address)" many "${FILES:-1000000}" 1000 | tail -n 1
  for count in 2 3; do
    start=$(now_ms)
    DFS_BACKUP_EVERY=0 up --nameservers $count
    echo "name$count has joined after $(($(now_ms) - start)) ms"
  done
  sleep 15
  for id in name1 name2 name3; do
    echo "$id: $(awk '/^(VmHWM|RssAnon|RssFile)/ { printf "%s %d MiB, ", $1, $2 / 1024 }' "/proc/$(of $id pid)/status")" \
      "disk $(du -sm "$ROOT/c/$id" | cut -f 1) MiB"
  done
}

case ${1:-} in
  pauses | cost | refill) "$@" ;;
  *) fail "say pauses, cost or refill" ;;
esac
