#!/bin/bash
# One server's new address needs no operator. When all addresses change, one command on each machine suffices (N11).
. "$(dirname "$0")/../lib/machines.sh"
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
for n in 1 2 3; do
  ! grep 10.77.0 "$ROOT/join$n" || fail "join prints an old address"
  says "host$n" "cat /etc/dfs/*.toml | grep -c '^advertise.*10.78.0.$n:'" '^2$'
done
says host4 "$join" mounted
on host4 "grep -q /mnt/dfs /etc/fstab && ! grep 10.77.0 /etc/fstab"
for n in 1 2 3 4; do says "host$n" "cat /mnt/dfs/f" kept; done
settles host1

say "one changes again before its daemons have read the new settings"
crash host3
readdress 3 10.79.0.3
says host3 "dfs join host1" 'store host3: started at 10.79.0.3'

say "machines with IPv6 only"
for n in 5 6; do machine $n 0; done
cable 5 6
if [ -e /proc/net/if_inet6 ]; then
  for n in 5 6; do on host$n "ip -4 address flush dev to$((11 - n)) && ip address add fd77::$n/64 dev to$((11 - n)) nodad"; done
  says host5 "dfs init && echo six > /mnt/dfs/f" 'started at \[fd77::5\]:7400'
  says host6 "dfs join $(invite host5 client) && cat /mnt/dfs/f" '^six$'
else
  skip_part "this kernel has no IPv6"
fi

say "the sessions that the crashes have left are no reason to warn"
becomes host1 "'SESSION_SILENT' in [n['code'] for n in s['health']['notices']]"
settles host1
