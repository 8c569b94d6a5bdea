#!/bin/bash
# One server's new address needs no operator. When all addresses change, one command on each machine suffices (N11).
. "$(dirname "$0")/machines.sh"
machines 4
readdress() { # NUMBER ADDRESS
  local n
  for n in 1 2 3 4; do
    [ "$n" != "$1" ] || continue
    on "host$1" "old=\$(ip -4 -o address show to$n | awk '{print \$4}'); routes=\$(ip route show dev to$n | cut -d ' ' -f 1)
      ip address add $2/32 dev to$n; ip address del \$old dev to$n; for to in \$routes; do ip route replace \$to dev to$n src $2; done"
    on "host$n" "ip route add $2/32 dev to$1; sed -i 's/.*\thost$1\$/$2\thost$1/' /etc/hosts"
  done
}
servers 3
with_systemd host4
on host4 "dfs join $(invite host1 client) && echo kept > /mnt/dfs/f && dfs sync /mnt/dfs" > /dev/null

say "the leader's address changes while it runs"
readdress 1 10.77.0.11
becomes host2 "[d['addresses'][0][:10] for d in s['nameservers'] + s['stores']].count('10.77.0.11') == 2"
settles host2
says host1 "cat /mnt/dfs/f" kept

say "all change while the machines are off"
for n in 1 2 3 4; do crash "host$n"; readdress "$n" "10.78.0.$n"; done
join=$(documented docs/machines.md '^dfs join host1,')
joins=()
for n in 1 2 3; do on "host$n" "$join" > "$ROOT/join$n" & joins+=($!); done
for pid in "${joins[@]}"; do wait "$pid"; done
says host4 "$join" mounted
on host4 "grep -q /mnt/dfs /etc/fstab && ! grep 10.77.0 /etc/fstab"
for n in 1 2 3 4; do says "host$n" "cat /mnt/dfs/f" kept; done
settles host1
