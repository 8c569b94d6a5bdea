#!/bin/bash
# No mistake leaves a secure cluster open: the wrong invitation, a lost key, a backup from before the conversion or a revocation, a
# revocation that kept the cluster key, or an open cluster at the same address.
. "$(dirname "$0")/../lib/machines.sh"
machines 3
as() { echo "DFS_KEYS=/srv/$1 dfs ${*:2}"; } # KEY ARGUMENT...

say "a conversion"
says host1 "dfs init --open --replicas 1" 'created a cluster'
says host2 "dfs join host1 --no-nameserver --no-mount" started
on host1 "echo kept > /mnt/dfs/f && dfs sync /mnt/dfs && dfs dump /srv/open" > /dev/null
says host1 "dfs security prepare" 'dfs security on'
servers=$(said_join 1) clients=$(said_join 2)
denied host2 "dfs join $clients" 'runs a name server or a store'
says host2 "dfs join $servers" 'joined as a server'
token=$(on host1 "dfs security token")
says host1 "dfs security on" 'RECOVERY PHRASE'
said_phrase > "$ROOT/phrase"
[ "$(on host1 "dfs security token")" != "$token" ] || fail "the token that anybody could read is still valid"

say "a store without its key"
until_true 10 on host2 "test -e /srv/dfs/store/closed"
crash host2
on host2 "mv /etc/dfs/keys /srv/lost; setsid dfs-storaged --config /etc/dfs/store.toml --log-file /srv/log > /dev/null 2>&1 &"
until_true 20 on host2 "grep -qs 'has no key for it' /srv/log" || fail "it does not say why: $(on host2 "cat /srv/log")"
! on host3 "timeout 5 dfs scrub status --nameserver host2:7410" > "$ROOT/said" 2>&1 || fail "it answers without a key"
also_said 'this is a secure cluster'
on host2 "mv /srv/lost /etc/dfs/keys"
becomes host1 "all(store['state'] == 'online' for store in s['stores'])"

say "a backup from before the conversion"
load() { # WORDS ARGUMENT...
  crash host1
  says host1 "rm -r /var/lib/dfs/name; dfs load ${*:2} --data /var/lib/dfs/name --yes < $ROOT/phrase" "$1"
}
load 'must join again' /srv/open
on host1 "dfs init --no-mount" > /dev/null 2>&1 & # it waits for the store of host2
until_true 20 on host1 "dfs invite server" > /dev/null 2>&1
says host2 "dfs join --key-only $(invite host1 server)" 'joined as a server'
wait $!
says host1 "dfs status" '^security enabled'
says host2 "dfs cat host1:/f" kept

say "a key from the phrase is listed"
says host3 "$(as ghost security recover --name ghost --nameserver host1:7400) < $ROOT/phrase" 'ghost is a server'
says host1 "dfs machine ls" '^ghost .* active'

say "a revocation that kept the cluster key, and a backup from before it"
on host1 "dfs dump --to-stores && dfs machine revoke ghost --yes --keep-key" > /dev/null
load '1 machine .*revoked' /srv/dfs/store
says host1 "dfs init --no-mount" 'name server host1'
says host1 "dfs machine revoke ghost --yes" 'NEW RECOVERY PHRASE'
phrase=$(said_phrase)
[ "$phrase" != "$(cat "$ROOT/phrase")" ] || fail "the cluster key was not rotated"
says host1 "dfs machine revoke ghost --yes" "$phrase"

say "an open cluster at the same address"
says host3 "dfs join --key-only $(invite host1 client)" 'joined as a client'
crash host1
on host1 "rm -r /etc/dfs/*.toml /var/lib/dfs/name /srv/dfs/store; sed -i /dfs/d /etc/fstab"
ends_with 8 'remove /etc/dfs/keys/' on host1 "dfs init --open"
says host1 "rm -r /etc/dfs/keys; dfs init --open && echo forged > /mnt/dfs/f" 'created a cluster'
for name in 10.77.0.1 host1; do
  ! on host3 "dfs cat $name:/f" > "$ROOT/said" 2>&1 || fail "a client has read from $name without TLS"
  also_said 'TLS handshake failed'
done
