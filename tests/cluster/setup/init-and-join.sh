#!/bin/bash
# An open cluster on four machines of which host3 has systemd: the first is usable alone, its data gets a second replica,
# three machines run name servers, repeating changes nothing, and the cluster survives the first machine and a power failure of all.
. "$(dirname "$0")/../lib/machines.sh"
machines 4
with_systemd host3
init="dfs init --open"
join="dfs join host1"

say "the first machine"
says host1 "$init" '^  dfs join 10.77.0.1$'
on host1 "head -c 5M /dev/urandom | tee /srv/first > /mnt/dfs/first && dfs sync /mnt/dfs"
says host1 "dfs health" '^ok'

say "three more"
says host2 "$join" 'Failover needs three'
says host3 "$join" 'tolerates the loss of 1 name server'
says host4 "dfs join host2" '3 name servers and 4 stores'
members_are host4 host1 host2 host3
on host4 "test ! -e /etc/dfs/name.toml"
on host3 "systemctl is-enabled dfs-nameserver dfs-storaged" > /dev/null
says host3 "cat /etc/fstab" '^10.77.0.1:7400,10.77.0.2:7400,10.77.0.3:7400:/ */mnt/dfs *dfs .*automount'
on host2 "test -s /var/log/dfs/dfs-nameserver.log && kill -0 \$(cat /run/dfs/dfs-storaged.pid)"
becomes host4 "s['cluster']['effectiveReplicas'] == 2 and s['chains']['full'] == s['chains']['total'] and s['health']['state'] == 'ok'"

say "repeating"
state() { on "$1" "pgrep -a ^dfs-; cat /etc/fstab /etc/dfs/*"; }
for n in 1 2 3 4; do
  before=$(state host$n)
  says host$n "$join" 'mounted already'
  [ $n != 1 ] || says host1 "$init" 'name server host1: running'
  [ "$(state host$n)" = "$before" ] || fail "host$n has changed: $(diff <(echo "$before") <(state host$n))"
done

say "a test cluster and an embedded one on a member do not take its settings"
on host1 "dfs dev up --root /srv/dev --stores 2 --mounts 1 --replicas 2" > /dev/null
on host1 "mkdir /srv/own && dfs-mount /srv/own --data /srv/embedded --config /dev/null" > /dev/null
for place in /srv/dev/mount1 /srv/own; do
  says host1 "dfs status --json $place" '"stores"'
  ! grep -F 10.77.0.1:7410 "$ROOT/said" || fail "the stores of $place have the address of the member's"
  on host1 "timeout 20 dd if=/srv/first of=$place/f bs=1M conv=fsync status=none"
done
on host1 "dfs dev down --root /srv/dev && dfs umount /srv/own" > /dev/null

say "the first machine dies"
crash host1
on host2 "timeout 30 cmp /mnt/dfs/first $ROOT/host1/srv/first && echo second > /mnt/dfs/second && dfs sync /mnt/dfs"
says host4 "cat /mnt/dfs/second" second

say "all lose power, and come back without the first"
for n in 2 3 4; do crash host$n; done
on host2 "$join" > "$ROOT/second" 2>&1 &
second=$!
says host3 "$join" '/mnt/dfs: mounted$'
wait $second || fail "$(cat "$ROOT/second")"
says host4 "$join" 'store host4: started'
says host1 "$init" 'name server host1: started'
members_are host1 host1 host2 host3
on host1 "timeout 40 cmp /mnt/dfs/first /srv/first && grep -q second /mnt/dfs/second"
