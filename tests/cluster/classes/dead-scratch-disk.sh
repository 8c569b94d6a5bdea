#!/bin/bash
# A dead disk under a directory with one replica concerns only its files: they can be listed and removed, snapshots go on without their
# stuck writes, and these arrive when the disk is back.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/policy.sh"
up --stores 3 --mounts 2 --replicas 2
cd "$M1"
mkdir scratch home
echo thesis > home/f
sync home/f

say "an empty scratch directory needs no --force, and the cluster's own count misplaces nothing"
policy set scratch --replicas 1 --yes
ask node maintain store2 > /dev/null
ask node maintain store2 --end > /dev/null
policy set home --replicas 2
policy wait home --timeout 30s
"$DFS" where home/f --json | jq -e '.blocks[0].misplaced == false' > /dev/null

on_store2() { "$DFS" where --json "$1" | jq -e '[.blocks[].copies[].store] == ["store2"]' > /dev/null; }
for file in scratch/{kept,here,there}; do
  for _ in {1..200}; do
    rm -f "$file"
    echo old | dd of="$file" conv=fsync status=none
    if on_store2 "$file"; then break; fi
  done
  on_store2 "$file" || fail "$file never gets onto store2"
done

say "the disk dies under three writers, of which two are killed"
dev kill store2
until_true 40 status_has CHAINS_WAITING || fail "no chain waits"
echo new | dd of=scratch/kept oflag=append conv=notrunc,fsync status=none &
writer=$!
for file in scratch/{here,there}; do
  echo new | timeout -s KILL 1 dd of="$file" oflag=append conv=notrunc,fsync status=none && fail "a write to a dead disk was synced"
done
soon() { timeout -s KILL 20 "$@" > /dev/null || fail "$* does not work while the disk is down"; }
soon ls -l scratch "$M2/scratch"
soon rm scratch/here "$M2/scratch/there"
ends_with 0 "scratch/kept" "$DFS" snapshot create . first
equal "$("$DFS" snapshot create . second --json | jq -c '.entries[0] | [.suspendedFiles, .suspendedPaths]')" '[1,["./scratch/kept"]]'
soon "$DFS" quota set . 10G
soon ls -l scratch "$M2/scratch"

say "the disk is back"
dev start store2
wait $writer
equal "$(paste -s "$M2/scratch/kept")" $'old\tnew'
equal "$(cat .snap/first/scratch/kept .snap/second/scratch/kept | paste -s)" $'old\told'
equal "$(ls scratch)" kept
cd /
until_true 60 healthy || fail "$(ask status)"
fsck_clean
