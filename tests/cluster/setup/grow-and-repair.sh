#!/bin/bash
# docs/high-availability.md, word by word: an embedded cluster grows to two machines and a tie-breaker; a machine with new disks, and
# one that `dfs group recover` has left out, come back by `dfs join`; a member is moved to another machine.
. "$(dirname "$0")/../lib/machines.sh"
machines 4
manual() { documented docs/high-availability.md "$1"; }
join=$(manual '^dfs join host1$')
intact() { on "$1" "timeout 40 cmp /mnt/dfs/file $ROOT/file"; }

say "an embedded cluster grows"
head -c 5M /dev/urandom > "$ROOT/file"
on host1 "mkdir /mnt/dfs && dfs-mount /mnt/dfs && cp $ROOT/file /mnt/dfs/" > /dev/null
ends_with 8 '--embedded' on host1 "dfs init --open"
ends_with 8 'is in use' on host1 "$(manual --embedded) --open"
says host1 "$(manual '^dfs umount') && $(manual --embedded) --open" '1 name server and 3 stores'
says host2 "$join" '2 name servers and 4 stores'
says host3 "$(manual --tie-breaker)" 'tolerates the loss of 1'
says host3 "$join; ls /etc/dfs | xargs" '^client.toml name.toml$'
intact host2
becomes host2 "s['health']['state'] == 'ok' and not any(store['moving'] for store in s['stores'])"

say "host2 gets new disks"
crash host2
on host2 "rm -r /var/lib/dfs/name /srv/dfs/store"
ends_with 8 'add --new-store' on host2 "$join"
says host2 "$(manual --new-store)" 'name server host2: joined'
members_are host1 host1 host2 host3
intact host2

say "the tie-breaker is replaced by a full member"
says host4 "$(manual --with-nameserver)" '4 name servers'
on host4 "$(manual '^dfs group remove')" > /dev/null
members_are host1 host1 host2 host4
says host3 "$join" 'no longer a member'
on host3 "test ! -e /etc/dfs/name.toml -a -e /var/lib/dfs/name.removed/vote && ! pgrep ^dfs-"
on host1 "$(manual '^dfs group lead')" > /dev/null
says host1 "$(manual '^dfs group ls')" host4
on host1 "$(manual '^dfs upgrade status') && $(manual '^dfs upgrade finalize')" > /dev/null

say "the quorum is lost, and those left out return"
crash host2
crash host4
becomes host1 "s['group']['leader'] is None"
on host1 "$(manual '^dfs group recover$') && $(manual '^dfs group recover --yes')" > "$ROOT/said" 2>&1 || fail "$(cat "$ROOT/said")"
says host2 "dfs join host2" 'no longer a member' # by the name server that it is about to stop
says host4 "$join" 'tolerates the loss of 1'
members_are host1 host1 host2 host4
intact host4

say "the first machine loses its metadata, and names itself"
crash host1
on host1 "rm -r /var/lib/dfs/name1"
ends_with 6 'name of one that runs' on host1 "$join"
says host1 "dfs join host2" 'name server host1: joined'
intact host1
