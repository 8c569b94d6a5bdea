#!/bin/bash
# Joins may run in parallel and repeatedly, and a clone harms nobody. Machines leave or are removed without loss, and health says when the
# rest could tolerate a failure and do not.
. "$(dirname "$0")/../lib/machines.sh"
machines 7
key() { on "$1" "grep -h privateKey /etc/dfs/keys/*/machine.json; pgrep ^dfs-mount"; }
with_systemd host1
on host1 "echo 'PRUNEFS=\"nfs\"' > /etc/updatedb.conf"
says host1 "dfs init --zone a" 'add fuse.dfs and fuseblk.dfs to PRUNEFS'
on host1 "for n in \$(seq 40); do echo \$n > /mnt/dfs/f\$n; done; mkdir /mnt/dfs/share" > /dev/null

say "four at once"
invitation=$(invite host1 server --count 4) joins=()
for n in 2 3 4 5; do on "host$n" "dfs join $invitation --zone b" > /dev/null & joins+=($!); done
for pid in "${joins[@]}"; do wait "$pid"; done
becomes host1 "len(s['nameservers']) == 3 and [o['zone'] for o in s['stores']] == list('abbbb')"
settles host1
read -r voter other <<< "$(on host1 "dfs group ls" | grep -o '^host[2-5]' | xargs)"
read -r spare last <<< "$(printf '%s\n' host{2..5} | grep -vx "$voter\|$other" | xargs)"

say "a clone of a running server"
on "$voter" "tar -cSf $ROOT/image -C / etc/dfs var/lib/dfs srv/dfs || [ \$? = 1 ]"
on host6 "tar -xf $ROOT/image -C / && sed -i '/^advertise/s/10.77.0../10.77.0.6/' /etc/dfs/{name,store}.toml"
on host6 "setsid -f dfs-nameserver --user dfs; setsid -f dfs-storaged --user dfs" &> "$ROOT/clone"
ends_with 8 "clone of $voter" on host6 "dfs join $(invite host1 server)"
ends_with 8 "clone of $voter" on host6 "dfs leave --yes"
until_true 30 on host6 "test -e /srv/dfs/store/cloned -a -e /var/lib/dfs/name/cloned" || fail "no mark: $(cat "$ROOT/clone")"
crash "$voter"
becomes host1 "any(o['state'] == 'offline' for o in s['stores'])"
on "$voter" "dfs join host1" > /dev/null
settles host1
status_is host1 "'10.77.0.6' not in str(s)" || fail "the clone has taken the original's place"
crash host6
on host6 "$(documented docs/machines.md '^rm -rf')"

say "joining again"
says host6 "dfs join $(invite host1 client --path /mnt/dfs/share)" 'only /share'
before=$(key host6; key host2)
says host6 "dfs join $(invite host1 client --path /share)" 'has its key already'
says host2 "dfs join $(invite host1 server)" 'has its key already'
[ "$(key host6; key host2)" = "$before" ] || fail "a key or a mount was replaced"
says host1 "mv /mnt/dfs/share /mnt/dfs/archive && dfs machine ls" '^host6 .*/archive'

say "a restricted client that cannot reach the only store of a zone"
settles host1
on host6 "ip rule add to 10.77.0.1 dport 7410 prohibit"
on host6 "head -c 9M /dev/urandom > /mnt/dfs/stalled && sync /mnt/dfs/stalled" & writer=$!
reports host1 CLIENT_STALLED
says host6 "dfs why /mnt/dfs" 'waits for the stores of chain'
on host6 "ip rule del to 10.77.0.1 dport 7410 prohibit"
wait $writer

say "a clone of a client, with the same host name"
on host6 "tar -cf $ROOT/image -C / etc/dfs"
on host7 "hostname host6 && tar -xf $ROOT/image -C /"
says host7 "dfs leave --yes" 'stays valid: it is in use on host6 at 10.77.0.6'
says host7 "dfs join $(invite host1 client --read-only)" 'stays valid: it is in use on host6 at 10.77.0.6'
ends_with 1 'by its id: .*joined .*, in use.*joined' on host1 "dfs machine revoke host6"
on host7 "dfs leave --yes" > /dev/null
on host6 "mkdir /mnt/busy && dfs-mount /mnt/busy --nameserver host1:7400 && cd /mnt/busy && { setsid sleep 987 & echo \$! > /run/busy.pid; }" &> /dev/null
for _ in 1 2; do ends_with 1 '/mnt/busy is in use, so nothing was changed' on host6 "dfs leave --yes"; done
on host6 "grep -q ' /mnt/dfs ' /proc/mounts && kill \$(cat /run/busy.pid)"
on host6 "mkdir /mnt/dfs/inner && dfs-mount /mnt/dfs/inner --nameserver host1:7400"
says host6 "dfs leave --yes && ! grep ' /mnt/dfs' /proc/mounts" 'has left'

say "the first machine leaves, with an interruption"
says host1 "$(documented docs/machines.md '^dfs leave$')" 'plan: .* move from host1'
on host1 "timeout 1 dfs leave --yes" || true
says host1 "$(documented docs/machines.md '^dfs leave --yes')" 'has left'
on host1 "! pgrep ^dfs- && ! grep '^[^#]' /etc/fstab && ! systemctl is-enabled dfs-storaged"
says "$other" "dfs machine ls" '^host1 .*revoked'
reports "$other" PROTECTION_DEGRADED # it was the only machine of its zone
says "$other" "dfs node accept --yes" '0 zones instead of 1'
reports "$other" FEW_NAMESERVERS
on "$spare" "$(on "$other" "dfs status" | grep -o 'dfs join [^ ]* --with-nameserver')" > /dev/null
settles "$other"

say "a dead machine is removed"
crash "$last"
becomes "$other" "any(o['state'] == 'offline' for o in s['stores'])"
remove=$(documented docs/machines.md '^dfs machine remove')
says "$other" "${remove/host3/$last}" "$last is removed"
settles "$other"
says "$voter" "cat /mnt/dfs/f* | wc -l" '^40$'

say "not at the cost of data"
on "$other" "dfs replicas 3 --yes" > /dev/null
ends_with 8 'add a store first' on "$voter" "dfs leave --yes"
