#!/bin/bash
# README's cluster on three machines, word by word, where /etc/hosts gives each machine's own name 127.0.1.1, as Debian does; two
# of them that are cut apart stop no writes; and a store that nobody on another machine could call is refused, with a sentence on both sides.
# Each machine is a set of namespaces of its own.
. "$(dirname "$0")/lib.sh"
extra_cleanup() { # who is 1 there takes all others along
  cat "$ROOT"/host?/pid 2> /dev/null | xargs -r kill -9
}

mkdir "$ROOT/programs" "$ROOT/helpers"
for program in fuse-client/dfs-mount nameserver/dfs-nameserver storaged/dfs-storaged tools/dfs; do
  ln -s "$(realpath "$DFS_BUILD/$program")" "$ROOT/programs/"
done
ln -s "$ROOT/programs/dfs-mount" "$ROOT/helpers/mount.dfs"
printf '#!/bin/sh\nexec "$3"\n' > "$ROOT/programs/systemctl" # enable --now DAEMON, in the foreground
chmod +x "$ROOT/programs/systemctl"

on() { # MACHINE COMMAND: as typed there
  nsenter -t "$(cat "$ROOT/$1/pid")" -n -m -u -p -- env PATH="$ROOT/programs:$PATH" bash -c "$2"
}
machine() { # NUMBER: host1, host2 ... at 10.77.0.1 ...
  local name=host$1 d=$ROOT/host$1 other
  mkdir -p "$d"/{lib,srv,mnt,home,log,etc/dfs}
  {
    printf '127.0.0.1\tlocalhost\n127.0.1.1\t%s.example.org\t%s\n' "$name" "$name"
    for other in 1 2 3; do [ "$other" = "$1" ] || printf '10.77.0.%s\thost%s\n' "$other" "$other"; done
  } > "$d/hosts"
  unshare --net --mount --propagation slave --uts --pid --fork --mount-proc sleep 1000 &
  until_true 5 pgrep -P $! > "$d/pid"
  on "$name" "
    set -e
    hostname $name
    ip link set lo up
    mount -t overlay overlay -o 'lowerdir=$d/etc:/etc' /etc
    mount -t tmpfs tmpfs /etc/dfs
    mount --bind '$d/hosts' /etc/hosts
    mount -t tmpfs tmpfs /run
    mount --bind '$d/log' /var/log
    mount --bind '$d/lib' /var/lib
    mount --bind '$d/srv' /srv
    mount --bind '$d/mnt' /mnt
    mount --bind '$d/home' /home
    mount -t overlay overlay -o 'lowerdir=$ROOT/helpers:/usr/sbin' /usr/sbin"
}
cable() { # A B: between two machines
  nsenter -t "$(cat "$ROOT/host$1/pid")" -n ip link add name "to$2" type veth peer name "to$1" netns "$(cat "$ROOT/host$2/pid")"
  on "host$1" "
    set -e
    ip address add 10.77.0.$1/32 dev to$2
    ip link set to$2 up"
  on "host$2" "
    set -e
    ip address add 10.77.0.$2/32 dev to$1
    ip link set to$1 up
    ip route add 10.77.0.$1/32 dev to$1 src 10.77.0.$2"
  on "host$1" "ip route add 10.77.0.$2/32 dev to$2 src 10.77.0.$1"
}
readme() { # PATTERN: the command of the guide that it matches
  local found
  found=$(awk '/^## /{in_guide = /three machines/} in_guide && /^```/{code = !code; next} in_guide && code' "$here/../../README.md" |
          grep -- "$1") || fail "README has no longer: $1"
  [ "$(echo "$found" | wc -l)" = 1 ] || fail "README has more than one: $1"
  echo "$found"
}
for n in 1 2 3; do machine $n; done
cable 1 2
cable 1 3
cable 2 3
[ "$(on host1 'getent hosts host1')" = "127.0.1.1       host1.example.org host1" ] || fail "the hosts file is not used"

say "the guide"
on host1 "$(readme 'init name') && $(readme create-only)"
on host1 "$(readme 'now dfs-nameserver')" > "$ROOT/name.out" 2>&1 &
for n in 1 2 3; do on host$n "$(readme 'init store') && $(readme 'now dfs-storaged')" > "$ROOT/store$n.out" 2>&1 & done
for n in 1 2 3; do
  on host$n "$(readme 'mkdir -p /mnt/dfs$')"
  on host$n "$(readme dfs-mount)" || fail "no mount on host$n: $(cat "$ROOT/name.out" "$ROOT/store$n.out")"
done
on host1 "echo 'from host1' > /mnt/dfs/f; dfs sync /mnt/dfs"
on host2 "[ \"\$(cat /mnt/dfs/f)\" = 'from host1' ] && echo 'and host2' >> /mnt/dfs/f"
[ "$(on host3 "tail -n 1 /mnt/dfs/f")" = "and host2" ] || fail "host3 does not read what host2 has written"
quiet_health() { [ "$(on host3 "dfs health /mnt/dfs")" = ok ]; }
until_true 30 quiet_health || fail "$(on host3 "dfs status /mnt/dfs")"
on host2 "$(readme 'mkdir -p /mnt/dfs/home')"
on host2 "$(readme 'mount -t dfs host1:7400:/home')"
on host2 "touch /home/somebody"
on host3 "ls /mnt/dfs/home" | grep -qx somebody || fail "/home on host2 is not the cluster's"
on host3 "dfs put /etc/hostname host1:7400:/put && dfs get host1:7400:/put - | cmp - /etc/hostname"

say "two machines lose each other"
on host2 "ip route replace blackhole 10.77.0.3/32"
on host1 "timeout 40 sh -c 'cp -r /usr/include/linux/netfilter /mnt/dfs/ && dfs sync /mnt/dfs'" || fail "writes stand still"
apart() { grep -q "host2 and host3 cannot reach each other" <<< "$(on host1 "dfs status /mnt/dfs")"; }
until_true 20 apart || fail "$(on host1 "dfs status /mnt/dfs")"
on host2 "ip route replace 10.77.0.3/32 dev to3 src 10.77.0.2"
until_true 60 quiet_health 2> /dev/null || fail "$(on host3 "dfs status /mnt/dfs")"
on host3 "diff -r /usr/include/linux/netfilter /mnt/dfs/netfilter"

say "a store that only its own machine can call"
refused() { # MACHINE ARGUMENT...
  local code=0
  on "$1" "timeout 20 dfs-storaged --data /srv/late --name late --nameserver host1:7400 ${*:2}" > "$ROOT/refused" 2>&1 || code=$?
  [ $code = 1 ] || fail "it ended with $code: $(cat "$ROOT/refused")"
  tail -n 1 "$ROOT/refused" | grep -q -- "late on $1 .*only its own machine.*--advertise" || fail "says: $(cat "$ROOT/refused")"
  grep -q "refused.*late on $1" "$ROOT/name.out" || fail "the name server says: $(tail "$ROOT/name.out")"
}
refused host2 --listen 127.0.0.1:7420
refused host3 --listen 10.77.0.3:7420 --advertise localhost:7420
on host1 "timeout 5 dfs-storaged --data /srv/late --name late --nameserver host1:7400 --listen 127.0.0.1:7420" > "$ROOT/late" 2>&1 || true
grep -q "belongs to a cluster now" "$ROOT/late" || fail "on the name server's own machine it is refused: $(cat "$ROOT/late")"
on host2 "dfs status --json /mnt/dfs" | grep -q '"127.0.0.1:7420"' || fail "it was not registered as it was started"
