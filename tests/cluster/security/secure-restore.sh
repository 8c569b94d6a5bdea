#!/bin/bash
# A secure cluster's backup is loaded with the recovery phrase, or with a new key, and neither undoes a later revocation.
# `dfs init --embedded` makes a secure cluster of an embedded one.
. "$(dirname "$0")/../lib/machines.sh"
machines 2

say "an embedded cluster becomes secure"
on host1 "mkdir /mnt/dfs && dfs-mount /mnt/dfs --data /srv/data --stores 1 --replicas 1 && echo kept > /mnt/dfs/f && dfs umount /mnt/dfs" > /dev/null
says host1 "dfs init --embedded /srv/data" 'now secure'
old_phrase=$(said_phrase)
says host1 "cat /mnt/dfs/f" kept
denied host2 "dfs cat host1:/f" 'dfs invite'
says host1 "dfs security rotate" 'NEW RECOVERY PHRASE'
phrase=$(said_phrase)

as() { echo "DFS_KEYS=/srv/$1 dfs ${*:2}"; } # KEY ARGUMENT...
for name in good bad; do says host2 "$(as $name join --key-only --name $name "$(invite host1 client)")" joined; done
on host1 "dfs dump /srv/backup && dfs machine revoke bad --yes" > /dev/null

lose_metadata() {
  crash host1
  on host1 "rm -r /srv/data/name1"
}
load="dfs load /srv/backup --data /srv/data/name1"

say "with the phrase, on a machine that has lost its key too"
lose_metadata
on host1 "rm -r /etc/dfs/keys"
says host1 "$load" 'recovery phrase'
ends_with 2 --new-key on host1 "$load --yes < /dev/null"
denied host1 "$load --yes <<< $old_phrase" 'older than the backup'
denied host1 "$load --yes <<< x$phrase" mistyped
echo "$phrase" > "$ROOT/phrase"
says host1 "$load --yes --phrase-file $ROOT/phrase" 'new server key'
says host1 "dfs init" '/mnt/dfs: mounted'
says host2 "$(as good cat host1:/f)" kept
denied host2 "$(as bad cat host1:/f)" revoked

say "without it"
lose_metadata
says host1 "$load --yes --new-key" 'NEW RECOVERY PHRASE'
[ "$(said_phrase)" != "$phrase" ] || fail "the phrase is the old one"
says host1 "dfs init" '/mnt/dfs: mounted'
denied host2 "$(as good cat host1:/f)" 'dfs invite'
says host2 "$(as good join --key-only --name good "$(invite host1 client)")" joined
says host2 "$(as good cat host1:/f)" kept
denied host2 "$(as bad cat host1:/f)" 'dfs invite'
says host1 "dfs machine ls" '^bad .* revoked'
denied host2 "$(as other security recover --nameserver host1:7400) <<< $phrase" 'Use the latest'

no_secret_in_logs

say "rescue needs no key"
crash host1
says host1 "rm -r /etc/dfs/keys; dfs rescue --data /srv/data/store1 --backup /srv/backup --to /srv/out; cat /srv/out/f" kept
