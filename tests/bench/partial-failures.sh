#!/bin/bash
# partial-failures.sh [FAULT...]: how long a writer pauses while one of three servers has a network fault. As root; needs nftables.
# A fault is mtu, firewall, new-connections, outbound, lossPERCENT or a rate such as 256kbit.
. "$(dirname "$0")/../cluster/lib/machines.sh"
machines 4
for n in 1 2 3 4; do # Debian's default, whatever this machine has
  on "host$n" 'ip route | while read -r route; do ip route change $route congctl cubic; done'
done
servers 3
on host4 "dfs join $(invite host1 client)" > /dev/null
ends=(host3:to{1,2,4} host{1,2,4}:to3) # of the cables of host3
at_each_end() { # COMMAND: about the interface DEVICE
  local end
  for end in "${ends[@]}"; do on "${end%:*}" "${1//DEVICE/${end#*:}}"; done
}
drop() { echo "nft 'add table inet t; add chain inet t c { type filter hook input priority 0; }; add rule inet t c $1 drop'"; }
inflict() {
  case $1 in
    mtu) at_each_end "$(drop 'iif DEVICE meta length > 1400')" ;;
    firewall) on host3 "$(drop 'iif != lo tcp dport 7400-7410')" ;;
    new-connections) on host3 "$(drop 'iif != lo tcp flags == syn')" ;;
    outbound) on host3 "$(drop 'iif != lo tcp sport 7400-7410')" ;;
    loss*) at_each_end "$(drop "iif DEVICE numgen random mod 100 < ${1#loss}")" ;;
    *) at_each_end "tc qdisc add dev DEVICE root tbf rate $1 burst 4k latency 200ms" ;;
  esac
}
at_each_end "ip link set DEVICE gso_max_segs 1"

[ $# -gt 0 ] || set -- mtu firewall new-connections outbound loss15 loss30 256kbit
for fault; do
  for leader in host1 host3; do
    settles host2
    until_true 30 on host2 "dfs group lead $leader" &> /dev/null
    on host4 "BLOCKS=4 timeout 120 python3 $source/tests/bench/pause.py /mnt/dfs sleep 25" > "$ROOT/pause" &
    sleep 2
    inflict "$fault"
    sleep 22
    codes=$(on host2 "dfs status --json" | jq -r '[.health.issues[].code] | unique | join(" ")') || true
    at_each_end "nft flush ruleset; tc qdisc del dev DEVICE root 2> /dev/null || true"
    wait $!
    echo "$fault on host3, led by $leader: $(cat "$ROOT/pause") ms; $codes"
  done
done
