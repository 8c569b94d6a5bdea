#!/bin/bash
# The cluster of docs/manual-setup.md on three machines, word by word; two of them that are cut apart stop no writes; a store that
# nobody on another machine could call is refused, with a sentence on both sides; and `dfs join` gives that cluster three name servers.
. "$(dirname "$0")/../lib/machines.sh"
printf '#!/bin/sh\nexec "$3"\n' > "$ROOT/programs/systemctl" # enable --now DAEMON, in the foreground
chmod +x "$ROOT/programs/systemctl"
guide() { documented docs/manual-setup.md "$1"; }
machines 3
[ "$(on host1 'getent hosts host1')" = "127.0.1.1       host1.example.org host1" ] || fail "the hosts file is not used"

say "the guide"
on host1 "$(guide 'init name .*nodes_expected') && $(guide create-only)"
on host1 "$(guide 'now dfs-nameserver')" > "$ROOT/name.out" 2>&1 &
for n in 1 2 3; do on host$n "$(guide 'init store') && $(guide 'now dfs-storaged')" > "$ROOT/store$n.out" 2>&1 & done
for n in 1 2 3; do
  on host$n "$(guide 'mkdir -p /mnt/dfs$')"
  on host$n "$(guide dfs-mount)" || fail "no mount on host$n: $(cat "$ROOT/name.out" "$ROOT/store$n.out")"
done
on host1 "echo 'from host1' > /mnt/dfs/f; dfs sync /mnt/dfs"
on host2 "[ \"\$(cat /mnt/dfs/f)\" = 'from host1' ] && echo 'and host2' >> /mnt/dfs/f"
[ "$(on host3 "tail -n 1 /mnt/dfs/f")" = "and host2" ] || fail "host3 does not read what host2 has written"
quiet_health() { [ "$(on host3 "dfs health /mnt/dfs")" = ok ]; }
until_true 30 quiet_health || fail "$(on host3 "dfs status /mnt/dfs")"
on host2 "$(documented README.md 'mkdir -p /mnt/dfs/home')"
on host2 "$(documented README.md '^mount -t dfs')"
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

say "two more name servers"
for n in 2 3; do says host$n "dfs join host1" "name server host$n: joined"; done
also_said 'store host3: running'
members_are host3 host2 host3 name1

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
