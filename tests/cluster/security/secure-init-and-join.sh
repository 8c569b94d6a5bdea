#!/bin/bash
# `dfs init` makes a secure cluster that machines join by invitation. Whoever lacks a key or a right is told what to do, status pages need
# the token, silent connections do no harm, and a revocation holds within 5 s. The logs record all this, without any secret.
. "$(dirname "$0")/../lib/machines.sh"
machines 4
install "$DFS" "$ROOT/dfs"
as_user="setpriv --reuid 1500 --regid 1500 --clear-groups env HOME=/home/user $ROOT/dfs"

say "the first machine"
says host1 "$(documented README.md '^dfs init')" 'created a secure cluster'
servers=$(said_join)
phrase=$(said_phrase)
[ "$(on host1 "dfs security phrase")" = "$phrase" ] || fail "init has not printed the phrase"
says host1 "dfs status" '^security enabled'
on host1 "echo first > /mnt/dfs/first && install -d -o 1500 -g 1500 /mnt/dfs/home"
expired=$(invite host1 client --for 1s)

say "mistakes that do not spend the invitation"
denied host2 "dfs join host1" 'dfs invite'
denied host2 "dfs status --nameserver host1:7400" 'dfs invite'
denied host2 "dfs join ${servers:0:60}" 'Copy all of it again'
denied host2 "dfs join ${servers:0:30}$(tr a-z2-7 b-z2-7a <<< "${servers:30:1}")${servers:31}" mistyped
ends_with 2 'give an invitation' on host2 "dfs join < /dev/null"
ends_with 8 'holds other files' on host2 "dfs join $servers --store-data /usr/include"
on host2 "test ! -e /etc/dfs/keys"

say "two servers: one pasted in pieces, one after a failure"
says host2 "echo '  dfs join $servers ' | fold -w 50 | dfs join" 'host2 has joined as a server'
ends_with 1 'changes were undone' on host3 "unshare --mount sh -c 'mount --bind /bin/false $(realpath "$DFS_MOUNT"); dfs join $servers --no-nameserver'"
join=$(documented README.md '^dfs join')
says host3 "${join/INVITATION/\' $servers
\'}" 'tolerates the loss of 1 name server'
also_said 'has its key already'
says host1 "dfs health" '^ok$'
says host3 "cat /mnt/dfs/first" first
state() { on "$1" "pgrep -a ^dfs-; cat /etc/dfs/*.toml; grep -h privateKey /etc/dfs/keys/*/machine.json"; }
before=$(state host1; state host2)
says host1 "dfs init" 'name server host1: running'
! grep -qF "$phrase" "$ROOT/said" || fail "the phrase is printed again"
says host1 "dfs join $servers" 'mounted already'
says host2 "dfs join $servers" 'mounted already'
says host2 "dfs join host1" 'mounted already'
[ "$(state host1; state host2)" = "$before" ] || fail "repeating has changed something"

say "a client"
becomes host1 "s['health']['state'] == 'ok'"
denied host4 "dfs join $servers" 'used.*dfs invite'
denied host4 "dfs join $expired" 'expired.*dfs invite'
client=$(invite host2 client)
denied host4 "dfs join $client --with-nameserver" 'dfs invite server'
denied host2 "dfs join $client" 'is a server'
says host4 "dfs join $client" '/mnt/dfs: mounted'
says host4 "dfs join host3" 'mounted already'
on host4 "test ! -e /etc/dfs/store.toml && grep -q first /mnt/dfs/first && dfs health" > /dev/null
denied host4 "dfs invite client" server
denied host4 "dfs security phrase" server
on host4 "dfs dev up --root /srv/dev --closed --stores 1" > /dev/null
for place in "--root /srv/dev" /srv/dev/mount1; do says host4 "dfs status $place" store1; done
denied host4 "DFS_KEYS=/srv/dev/keys dfs status" 'no key for it'
on host4 "dfs dev down --root /srv/dev"

say "ordinary users"
on host4 "install -d -o 1500 -g 1500 /home/user; setpriv --reuid 1500 sh -c 'echo mine > /mnt/dfs/home/f'"
says host4 "$as_user cat /mnt/dfs/home/f" mine
denied host4 "$as_user status" sudo
denied host4 "$as_user rm /mnt/dfs/home/f" sudo
says host4 "$as_user join --key-only $(invite host1 client --read-only)" '/home/user/.config/dfs/keys'
says host4 "$as_user cat host1:/home/f" mine

say "the client joins again, restricted"
restricted=$(invite host1 client --path /home)
says host4 "dfs join $restricted" 'only /home.*no longer valid'
says host4 "ls /mnt/dfs" '^f$'
says host4 "dfs join host1" 'mounted already'
says host4 "$as_user cat /mnt/dfs/f" mine
says host1 "dfs machine ls" '^host4 .* active .*only /home'
also_said '^host4 .* revoked'

say "status pages"
token=$(on host1 "dfs security token" | remember)
answers() { [ "$(on host1 "curl -s --noproxy '*' -o $ROOT/page-${2##*/} -w '%{http_code}' ${3:+-H 'Authorization: Bearer $3'} http://127.0.0.1:$2")" = "$1" ]; }
ln -s "$(realpath "$DFS_BUILD/tools/dfs-http")" "$ROOT/programs/"
on host1 "dfs-http --anonymous nobody --log-file /var/log/dfs/http.log > /dev/null 2>&1 &"
on host1 "mkdir /mnt/second && dfs-mount /mnt/second --http 127.0.0.1:7490"
for port in 7480 7490 7470; do
  until_true 10 answers 200 $port/readyz && answers 200 $port/healthz || fail "the probes at $port need a token"
  answers 401 $port/metrics && answers 401 $port/metrics wrong || fail "the metrics at $port are open"
  answers 200 $port/metrics "$token" || fail "the token does not work at $port"
done
answers 401 7470/.dfs/status && answers 200 7470/first || fail "the gateway"
answers 401 7490/status && answers 401 7480/status && answers 200 7480/status "$token" || fail "/status"
renewed=$(on host1 "dfs security token --new" | remember)
until_true 5 answers 401 7480/status "$token" && answers 200 7480/status "$renewed" || fail "the new token"

say "a thousand silent connections"
leadership() { on host2 "dfs status --json" | python3 -c "import json, sys; print(*[(n['id'], n['term']) for n in json.load(sys.stdin)['nameservers'] if n['leading']])"; }
before=$(leadership)
on host4 "ulimit -n 2000; exec python3 -c '
import socket, time
held = [socket.create_connection((\"${before:2:5}\", 7400)) for _ in range(1000)]
open(\"/run/held\", \"w\")
time.sleep(4)'" &
silent=$!
until_true 30 on host4 "test -e /run/held"
says host4 "dfs cat host1:/f" mine
wait $silent
[ "$(leadership)" = "$before" ] || fail "$before became $(leadership)"

say "revocation"
says host1 "dfs machine revoke host4" 'repeat the command with --yes'
ends_with 4 nosuch on host1 "dfs machine revoke nosuch --yes"
on host4 "echo before > /mnt/dfs/g && dfs sync /mnt/dfs"
began=${EPOCHREALTIME/./}
on host1 "dfs machine revoke host4 --yes"
[ $((${EPOCHREALTIME/./} - began)) -lt 5000000 ] || fail "the revocation took more than 5 s"
! on host4 "timeout -s KILL 5 dd if=/etc/hosts of=/mnt/dfs/g conv=fsync" 2> /dev/null || fail "a revoked mount writes"
says host1 "cat /mnt/dfs/home/g" '^before$'
denied host4 "dfs cat host1:/f" 'revoked.*dfs invite'
denied host4 "dfs join $restricted" revoked
ends_with 32 revoked on host4 "mkdir /mnt/second; dfs-mount /mnt/second"
says host4 "dfs join $(invite host1 client)" '/mnt/dfs: mounted$'
says host4 "cat /mnt/dfs/home/g" '^before$'

say "a server changes its key, is revoked, and joins again"
says host2 "dfs join --new-key $(invite host1 server)" 'no longer valid'
members_are host2 host1 host2 host3
ends_with 8 'another server' on host2 "dfs machine revoke host2 --yes"
becomes host1 "s['health']['state'] == 'ok'"
says host1 "dfs machine revoke host2 --yes" 'NEW RECOVERY PHRASE'
phrase=$(said_phrase)
members_are host1 host1 host3
denied host2 "dfs join host1" revoked
says host2 "dfs join $(invite host1 server)" 'tolerates the loss of 1 name server'
says host2 "cat /mnt/dfs/first" first

say "a lost key"
on host3 "mv /etc/dfs/keys /srv/lost"
denied host3 "dfs status" 'dfs invite'
denied host3 "dfs security recover <<< ${phrase%?}" mistyped
says host3 "dfs security recover <<< $phrase" 'host3 is a server again'
says host3 "dfs security recover <<< $phrase" 'has its key already'

say "logs"
for words in 'host2.*join\|join.*host2' 'invit' 'revo.*host4\|host4.*revo' 'refused\|denied'; do
  cat "$ROOT"/host?/log/dfs/dfs-nameserver.log | grep -i audit | grep -- "$words" > /dev/null || fail "no audit line with $words"
done
on host1 "dfs status --json; dfs security status --json" > "$ROOT/page-json"
no_secret_in_logs "$ROOT"/page-*
