#!/bin/bash
# A server gets its name, a second network and another disk as documented. It is renamed, reinstalled and removed without surprises.
. "$(dirname "$0")/../lib/machines.sh"
machines 3
with_systemd host2
procedure() { sed -n "/^## $1/,/^## /p" "$source/docs/machines.md" | awk '/^```/ { code = !code; next } code'; } # HEADING
on host1 "dfs init && echo kept > /mnt/dfs/f" > /dev/null

say "a host name that is taken"
invitation=$(invite host1 server)
ends_with 8 'another name' on host2 "hostname host1; dfs join $invitation"
on host2 "hostname host2; dfs join $invitation --name host2 --no-mount" > /dev/null
on host3 "dfs join $(invite host1 server) --no-store --no-nameserver --no-mount" > /dev/null
says host3 "dfs join host1 --name host2 --no-store --no-nameserver --no-mount" 'keeps its name'
says host1 "dfs machine ls | cut -d ' ' -f 1 | grep host | sort | xargs" '^host1 host2 host3$'
settles host1

say "a second network, which host3 does not reach"
for n in 1 2; do on host$n "ip address add 10.1.0.$n/24 dev to$((3 - n))"; done
on host2 "set -e; $(procedure 'A second network' | sed 's/10\.0\.0\./10.77.0./')"
becomes host1 "[d['addresses'][0][:8] for d in s['nameservers'] + s['stores']].count('10.1.0.2') == 2"
settles host1
on host3 "dfs put /etc/hosts host2:/hosts && dfs fsck" > /dev/null
says host1 "ss -tn" '10.1.0.2:7410'
! grep 'ESTAB.*10.77.0.2:7410' "$ROOT/said" || fail "data still takes the old network"

say "another disk"
on host2 "mkdir /srv/disk2 /home/disk2 && mount --bind /home/disk2 /srv/disk2"
on host2 "set -e; $(procedure 'Another disk')"
settles host1

say "a new host name, while that disk is not mounted"
on host2 "systemctl stop dfs-storaged && sed -i '/^host/d' /etc/dfs/store.toml && umount /srv/disk2 && hostname renamed"
on host2 "systemctl start dfs-storaged"
reports host1 STORE_EMPTY
on host2 "test ! -e /srv/disk2/store/identity"

say "reinstalled"
crash host2
becomes host1 "s['stores'][1]['state'] == 'offline'"
on host2 "rm -rf /etc/dfs /var/lib/dfs; hostname host2; mount --bind /home/disk2 /srv/disk2"
says host2 "dfs join $(invite host1 server) --store-data /srv/disk2/store --no-mount" 'previous installation is revoked'
settles host1
says host1 "dfs machine revoke host2" '^plan: host2'

say "a removed store is not restarted"
on host1 "dfs node remove host2 --yes"
until_true 10 on host2 "! pgrep dfs-storaged" > /dev/null
ends_with 1 'was removed' on host2 "dfs-storaged"
final=$(sed -n 's/^RestartPreventExitStatus=//p' "$source/packaging/systemd/dfs-storaged.service.in")
ends_with "$final" 'was removed' on host2 "NOTIFY_SOCKET=$ROOT/notify dfs-storaged"
says host1 "cat /mnt/dfs/f" kept

say "two stores of a machine that has just fallen silent do not vouch for each other"
up --open --nameservers 1 --stores 2 --replicas 2 --mounts 0
until_true 30 healthy
host=$(ask status --json | jq -r '.stores[0].host')
for n in 1 2; do dev stop store$n; done
silent() { ask status --json | jq -e 'all(.stores[]; .silentMs >= 2000)' > /dev/null; }
until_true 10 silent
ends_with 8 'stores hold the last replicas' ask machine remove "$host" --yes
[ "$(ask status --json | jq '.stores | length')" = 2 ] || fail "a store was removed"
for n in 1 2; do dev cont store$n; done
