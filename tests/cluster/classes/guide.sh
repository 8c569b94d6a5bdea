#!/bin/bash
# The commands of docs/storage-classes.md, in their order, set up three hybrid machines with a scratch and a database directory, and
# clean up after a lost disk. The disks are directories, so their classes are given; that of host2-b is wrong at first.
. "$(dirname "$0")/../lib/machines.sh"
machines 3
guide() { # MACHINE PATTERN [CLASS-OF-HDD1]
  on "$1" "$(documented docs/storage-classes.md "$2" |
    sed "s,INVITATION,${invitation:-},; s,/nvme/dfs,/srv&:ssd,; s,/hdd[12]/dfs,/srv&:${3:-hdd},")"
}
stored_on() { # FILE: the classes and hosts of its first block
  on host1 "sync $1; dfs where $1 --json" | jq -r '.blocks[0].copies | [(map(.class) | unique[]), (map(.host) | unique | length)] | join(" ")'
}
lies() { [ "$(stored_on "/mnt/dfs/$1")" = "$2" ] || fail "$(on host1 "dfs where /mnt/dfs/$1")"; }
for n in 1 2 3; do on host$n "mkdir /srv/nvme /srv/hdd1 /srv/hdd2"; done

say "three machines"
ends_with 0 'class hdd' guide host1 '^dfs init'
invitation=$(said_join 1)
guide host2 '^dfs join' ssd > /dev/null
guide host3 '^dfs join' > /dev/null
ends_with 0 'host2-b  *.* ssd ' guide host1 '^dfs node ls'
guide host1 '^dfs node class' > /dev/null
ends_with 0 '^hdd  *3  *3 ' guide host1 '^dfs classes'
guide host3 '^dfs node add' > /dev/null
settles host1
on host2 "echo small > /mnt/dfs/small; head -c 1M /dev/zero > /mnt/dfs/large"
lies small "ssd 2"
lies large "hdd 2"

say "policies"
guide host1 '^mkdir'
on host2 "cp /mnt/dfs/large /mnt/dfs/db/old"
ends_with 0 'a lost disk loses files' guide host1 '^dfs policy set .*scratch'
ends_with 0 '2 disks or 2 machines' guide host1 '^dfs policy set .*db'
ends_with 0 '^1  *auto .*/mnt/dfs/scratch' guide host1 '^dfs policy ls'
on host3 "cd /mnt/dfs; cp large db/new; for i in \$(seq 40); do head -c 300K /dev/urandom > scratch/\$i; done; mv scratch/40 kept; dfs sync ."
lies db/new "ssd 3"
lies scratch/1 "hdd 1"
lies kept "hdd 2"
ends_with 0 '1 file .* converted' on host1 "$(documented docs/storage-classes.md '^dfs policy apply') --yes"
ends_with 0 'all files meet' guide host1 '^dfs policy wait'
lies db/old "ssd 3"

say "a lost disk"
on host2 'kill -9 "$(cat /run/dfs/dfs-storaged@b.pid)"'
becomes host1 "[o['state'] for o in s['stores'] if o['name'] == 'host2-b'] != ['online']"
guide host1 '^dfs node remove' > /dev/null
lists_losses() { guide host1 '^dfs lost ls' 2> /dev/null | grep -q '^lost .*/mnt/dfs/scratch/'; }
until_true 30 lists_losses || fail "$(guide host1 '^dfs lost ls' 2>&1)"
guide host1 '^dfs lost rm' > /dev/null
settles host1
on host2 "cd /mnt/dfs; cat small kept scratch/* > /dev/null && cmp large db/old && cmp large db/new"

say "too few SSDs for the database"
on host1 "dfs node class host3 hdd" > /dev/null
ends_with 0 '^/mnt/dfs/db: not met: .*needs 3 ssd stores' guide host1 '^dfs policy ls'
[ "$(on host1 "dfs policy ls /mnt/dfs --json" | jq -r '.entries[] | select(.obstacle != "") | .path')" = /mnt/dfs/db ]
ends_with 7 'not met: .*needs 3 ssd stores' on host1 "dfs policy wait /mnt/dfs/db --timeout 3s"
on host3 "cp /mnt/dfs/large /mnt/dfs/db/later"
lies db/later "hdd ssd 3"

say "a mistyped disk"
ends_with 0 '/srv/hhd2 does not exist, .*dfs node drain host1-c' on host1 "dfs node add /srv/hhd2/dfs"
