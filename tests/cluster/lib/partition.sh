# shellcheck shell=bash
# A cluster on machines that can be cut off without a sign. Source it after lib.sh and group.sh.
#
# A machine is a network namespace with a host name; a further namespace is their switch. host1 to host3 each have a name server, a
# store and a mount at $ROOT/hostN/mnt. host4 has only a mount, and is where `ask` runs.
declare -gA NAMESERVER_PID MACHINE_PID
NAMESERVERS=10.78.0.1:7400,10.78.0.2:7400,10.78.0.3:7400

on() { nsenter -t "${MACHINE_PID[$1]}" --net --uts -- "${@:2}"; } # MACHINE COMMAND...
spawn() { nsenter -t "${MACHINE_PID[$1]}" --net --uts -- setsid "${@:2}" & } # a daemon
ask() { on host4 "$DFS" "$@" --nameserver $NAMESERVERS; }
cut_off() { on switch ip link set "$1" nomaster; }
reconnect() { on switch ip link set "$1" master bridge; }
extra_cleanup() {
  disown -a
  kill -9 "${MACHINE_PID[@]}"
}

new_namespace() { # NAME
  unshare --net --uts sh -c 'hostname "$1" && ip link set lo up && touch "$2" && exec sleep infinity' sh "$1" "$ROOT/$1.up" &
  MACHINE_PID[$1]=$!
  until_true 10 test -e "$ROOT/$1.up" || fail "no network namespace for $1"
}
new_machine() { # NUMBER. It knows the others' hardware addresses, or ARP would tell it that one is gone
  local other host=host$1
  new_namespace "$host"
  mkdir -p "$ROOT/$host/mnt"
  on switch ip link add "$host" up master bridge type veth peer name eth0 address "02:00:00:00:00:0$1" netns "${MACHINE_PID[$host]}"
  on "$host" ip address add "10.78.0.$1/24" dev eth0
  on "$host" ip link set eth0 up
  for other in 1 2 3 4; do on "$host" ip neighbour add "10.78.0.$other" lladdr "02:00:00:00:00:0$other" dev eth0; done
}
start_nameserver() { # MACHINE OPTION...: by default it joins, or starts again
  [ $# -gt 1 ] || set -- "$1" --join $NAMESERVERS
  spawn "$1" "$DFS_BUILD/nameserver/dfs-nameserver" --data "$ROOT/$1/name" --id "$1" --listen "10.78.0.${1#host}:7400" \
    --nodes-expected 3 --log-file "$ROOT/c/log/$1-name.log" "${@:2}" 2>> "$ROOT/c/log/$1-name.out"
  # shellcheck disable=SC2034
  NAMESERVER_PID[$1]=$!
  disown $!
}
machines_up() {
  local n
  mkdir -p "$ROOT/c/log"
  new_namespace switch
  on switch ip link add bridge up type bridge
  for n in 1 2 3 4; do new_machine $n; done
  start_nameserver host1 --create --replicas 2
  for n in 2 3; do start_nameserver host$n; done
  for n in 1 2 3; do
    spawn host$n "$DFS_BUILD/storaged/dfs-storaged" --data "$ROOT/host$n/store" --name host$n --nameserver 10.78.0.1:7400 \
      --listen 10.78.0.$n:7410 --log-file "$ROOT/c/log/host$n-store.log" 2>> "$ROOT/c/log/host$n-store.out"
  done
  await_complete 3
  await_healthy
  for n in 1 2 3 4; do
    on host$n "$DFS_MOUNT" "$ROOT/host$n/mnt" --nameserver 10.78.0.1:7400 --log-file "$ROOT/c/log/host$n-mount.log"
  done
}
