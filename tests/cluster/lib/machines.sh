# shellcheck shell=bash
# For tests with several machines, in place of lib.sh. Each machine is a set of namespaces with its own /etc, /var, /srv and /mnt;
# /etc/hosts gives its own name 127.0.1.1, as Debian does.
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
source=$(realpath "${here:?}/../..")
extra_cleanup() { # who is 1 there takes all others along
  [ "${code:-0}" -eq 0 ] || tail -n 12 "$ROOT"/host?/log/dfs/*.log "$ROOT"/host?/log/*.out 2> /dev/null
  cat "$ROOT"/host?/pid 2> /dev/null | xargs -r kill -9
}

unset DFS_STATE_DIR DFS_KEYS # each machine has its own
chmod 755 "$ROOT"
mkdir "$ROOT/programs" "$ROOT/helpers"
for program in fuse-client/dfs-mount nameserver/dfs-nameserver storaged/dfs-storaged tools/dfs; do
  ln -s "$(realpath "$DFS_BUILD/$program")" "$ROOT/programs/"
done
ln -s "$ROOT/programs/dfs-mount" "$ROOT/helpers/mount.dfs"

on() { # MACHINE COMMAND: as typed there
  nsenter -t "$(cat "$ROOT/$1/pid")" -n -m -u -p -- env PATH="$ROOT/programs:$PATH" bash -c "$2"
}
machine() { # NUMBER COUNT
  local name=host$1 d=$ROOT/host$1 other
  mkdir -p "$d"/{lib,srv,mnt,home,log,etc,work}
  {
    printf '127.0.0.1\tlocalhost\n127.0.1.1\t%s.example.org\t%s\n' "$name" "$name"
    for other in $(seq "$2"); do [ "$other" = "$1" ] || printf '10.77.0.%s\thost%s\n' "$other" "$other"; done
  } > "$d/etc/hosts"
  : > "$d/etc/fstab"
  : > "$d/etc/resolv.conf"
  unshare --net --mount --propagation slave --uts --pid --fork --mount-proc bash -c 'while :; do sleep 1000; done' 2> /dev/null &
  disown
  until_true 5 pgrep -P $! > "$d/pid"
  until_true 5 pgrep -P "$(cat "$d/pid")" -x sleep > /dev/null
  on "$name" "
    set -e
    hostname $name
    ip link set lo up
    mount -t overlay overlay -o 'lowerdir=/etc,upperdir=$d/etc,workdir=$d/work' /etc
    rm -rf /etc/dfs /etc/systemd/system/{,*/}dfs-*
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
machines() { # COUNT: host1, host2 ... at 10.77.0.1 ..., each with a cable to every other
  local a b
  for a in $(seq "$1"); do
    machine "$a" "$1"
    for b in $(seq $((a - 1))); do cable "$b" "$a"; done
  done
}
crash() { # MACHINE: all its processes die, and it is as after a reboot
  on "$1" '[ "$(cat /proc/1/comm)" = bash ] && kill -9 -1
    while pgrep ^dfs > /dev/null; do sleep 0.05; done
    umount -ilq /mnt/dfs; rm -rf /run/dfs'
}
with_systemd() { # MACHINE: it gets the units, and a stand-in for systemctl
  local unit flags=''
  ln -sf "$here/long/systemctl" "$ROOT/programs/"
  for unit in dfs-nameserver dfs-storaged dfs-storaged@; do
    [ $unit != dfs-storaged@ ] || flags=' --config /etc/dfs/store-%i.toml'
    sed "s,@programs@,$ROOT/programs,; s,@store_flags@,$flags,; s/@store_[a-z]*@//" "$source/packaging/systemd/${unit%@}.service.in" |
      on "$1" "mkdir -p /run/systemd/system /etc/systemd/system; cat > /etc/systemd/system/$unit.service"
  done
}

documented() { # PAGE PATTERN: the one command there that it matches, without a comment
  local found
  found=$(awk '/^```/ { code = !code; next } code' "$source/$1" | sed 's/  *#.*//' | grep -- "$2" | sort -u) || fail "$1 no longer has: $2"
  [ "$(echo "$found" | wc -l)" = 1 ] || fail "$1 has more than one: $2"
  echo "$found"
}
says() { ends_with 0 "$3" on "$1" "$2"; } # MACHINE COMMAND WORDS
also_said() { grep -q -- "$1" "$ROOT/said" || fail "no '$1' in: $(cat "$ROOT/said")"; }
status_is() { # MACHINE EXPRESSION: of Python, about `dfs status --json` as s
  on "$1" "dfs status --json" 2> /dev/null | python3 -c "import json, sys; s = json.load(sys.stdin); sys.exit(not ($2))" 2> /dev/null
}
becomes() { until_true 40 status_is "$1" "$2" || fail "never $2: $(on "$1" "dfs status" 2>&1)"; }
members_are() { # MACHINE NAME...: these, and all online
  becomes "$1" "sorted((n['id'], n['state']) for n in s['nameservers']) == [(name, 'online') for name in '${*:2}'.split()]"
}

# Secure clusters. The secrets that pass through these three are remembered for no_secret_in_logs.
remember() { tee -a "$ROOT/secrets"; }
said_join() { grep -o 'dfs join dfs-invite-.*' "$ROOT/said" | sed -n "${1:-1}s/dfs join //p" | remember; } # [NUMBER]: the invitation
said_phrase() { grep -A2 'RECOVERY PHRASE' "$ROOT/said" | sed -n '3s/ //gp' | remember; }
invite() { on "$1" "dfs invite ${*:2}" 2> /dev/null | sed 's/^dfs join //' | remember; } # MACHINE ROLE OPTION...
denied() { ends_with 5 "$3" on "$1" "$2"; }                                              # MACHINE COMMAND WORDS
servers() { # COUNT: host1 ... form a secure cluster
  local n
  on host1 "dfs init" > /dev/null
  for n in $(seq 2 "$1"); do on "host$n" "dfs join $(invite host1 server)" > /dev/null; done
  settles host1
}
settles() { becomes "$1" "s['health']['state'] == 'ok' and all(o['duty'] == 'normal' for o in s['stores'])"; }
reports() { becomes "$1" "'$2' in [i['code'] for i in s['health']['issues']]"; } # MACHINE CODE
no_secret_in_logs() { # [FILE...]: nor in these
  local found
  sed -n 's/.*"privateKey": *"\([^"]*\)".*/\1/p' "$ROOT"/host?/etc/dfs/keys/*/machine.json >> "$ROOT/secrets"
  found=$(grep -rlFf <(grep . "$ROOT/secrets") "$ROOT"/host?/log "$@") || return 0
  fail "a secret is in $found"
}
