#!/bin/bash
# After a recovery on a machine that was only cut off, both groups halt, also across a restart, until an administrator chooses (N10).
. "$(dirname "$0")/../lib/machines.sh"
machines 3
servers 3
on host1 "for n in \$(seq 20); do echo old > /mnt/dfs/f\$n; done; dfs sync /mnt/dfs"
routes() { on host3 "for n in 1 2; do ip route replace $1 10.77.0.\$n/32 ${2:-}; done"; }
halted() { on "$1" "curl -s --noproxy '*' -H \"Authorization: Bearer $token\" 127.0.0.1:7480/status" | grep 'two groups' > /dev/null; }
majority_halted() { halted host1 || halted host2; }
token=$(on host1 "dfs security token" 2> /dev/null)
routes blackhole
until_true 60 on host3 "dfs group recover --yes" > /dev/null
on host1 "for n in \$(seq 20); do echo new | dd of=/mnt/dfs/f\$n conv=notrunc,fsync status=none; done; sleep 2; touch /mnt/dfs/later"
routes '' "dev to\$n"
until_true 60 halted host3 || fail "the recovered group goes on"
until_true 60 majority_halted || fail "the earlier group goes on"
ends_with 8 'two groups' on host1 "dfs group recover --yes"

crash host3
for n in 1 2; do on "host$n" "pkill -9 -x dfs-nameserver; sleep 0.5; setsid -f dfs-nameserver --user dfs" &> /dev/null; done
until_true 60 majority_halted || fail "the earlier group serves after a restart"
says host1 "dfs group recover --yes" 'serves again'
on host3 "rm -r /var/lib/dfs/name /srv/dfs/store"
says host3 "$(documented docs/high-availability.md '--new-store')" '3 name servers'
says host3 "test -e /mnt/dfs/later && cat /mnt/dfs/f* | grep -c new" '^20$'
