#!/bin/bash
# While dfs policy apply runs, and after it was killed, the newest metadata backup has all files; one from before loses the converted files
# and no others (J7).
# Without a way to take backups it refuses, unless it is forced. It skips the files of a mount that does not answer.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/policy.sh"
up --closed --stores 3 --mounts 2 --replicas 2
mkdir "$M1"/{d,d/first,d/forced,d/held}
for f in first/a first/b forced/c held/free held/taken untouched; do fill "$M1/d/$f" 1; done
small_files "$M1/d/many" 500
sum=$(checksum "$M1/d")
policy set "$M1/d" --replicas 3
ask dump "$ROOT/before.dump" > /dev/null
load() { # BACKUP
  rm -r "$ROOT"/c/name?
  load_backup "$1" --data "$ROOT/c/name1" --yes > /dev/null
  up
}

say "a client's key takes no backups"
ask invite client 2> /dev/null | DFS_KEYS=$ROOT/client.keys "$DFS" join --key-only --name client > /dev/null
as_client() { DFS_KEYS=$ROOT/client.keys "$DFS" policy apply "$@" --yes --nameserver "$(member nameservers address)"; }
ends_with 8 'no metadata backup could be taken.*--force' as_client /d/forced
equal "$(misplaced_files "$M1/d/forced")" 1
ends_with 0 'warning: no metadata backup' as_client /d/forced --force
equal "$(misplaced_files "$M1/d/forced")" 0
counts() { [ "$(ask status --json | jq ".counts.$1")" = "$2" ]; } # NAME NUMBER
until_true 60 counts orphans 0 || fail "a forced run leaves its keepers"
policy apply "$M1/d/first" --yes
until_true 60 counts orphans 0 || fail "a complete run leaves its keepers"

say "a mount that does not answer"
dd if="$M2/d/held/taken" of="$M2/d/held/taken" bs=10 count=1 conv=notrunc,fsync status=none # takes its lease
dev stop mount2
ends_with 3 'taken: skipped: a mount' "$DFS" policy apply "$M1/d/held" --yes
grep -q '1 file .* converted, 1 skipped' "$ROOT/said" || fail "$(cat "$ROOT/said")"
dev cont mount2
until_true 60 counts orphans 0 || fail "a partial run leaves its keepers"

say "the name servers are lost in the middle of a round"
begin_apply "$M1/d/many"
sleep 1
until_true 30 counts reclaimBlocks 0 || fail "old blocks are not freed"
dev down > /dev/null
kill -KILL "$applying"
wait "$applying" 2> /dev/null || true
mkdir "$ROOT/disks"
cp -a "$ROOT"/c/store? "$ROOT/disks"
load "$ROOT/c/store1"
equal "$(checksum "$M1/d")" "$sum"
ends_with 0 ' 0 errors' ask fsck

say "it is killed in the middle of a round"
begin_apply "$M1/d/many"
kill -KILL "$applying"
wait "$applying" 2> /dev/null || true
(($(misplaced_files "$M1/d/many") < 500)) || fail "nothing was converted"
# The leader reaps a removed file only when all sessions have answered or ended. By then it has decided about the keepers too.
reaped() { status_page -f "http://$(of_leader http)/metrics" | awk '$1 == "dfs_nameserver_reaped_total" { print $2 }'; }
before=$(reaped)
dd if=/dev/null of="$M1/marker" conv=fsync status=none
rm "$M1/marker"
has_reaped() { (($(reaped) > before)); }
until_true 60 has_reaped || fail "nothing is freed"
until_true 60 counts reclaimBlocks 0 || fail "blocks are not deleted"
dev down > /dev/null
mkdir "$ROOT/killed"
cp -a "$ROOT"/c/store? "$ROOT/killed"

say "the next backup frees the old blocks"
up
backup_frees() { ask dump --to-stores > /dev/null && counts orphans 0; }
until_true 60 backup_frees || fail "the keepers stay"

say "the backup before it had all files"
dev down > /dev/null
rm -r "$ROOT"/c/store?
mv "$ROOT"/killed/* "$ROOT/c"
load "$ROOT/c/store1"
equal "$(checksum "$M1/d")" "$sum"
ends_with 0 ' 0 errors' ask fsck

say "a backup from before"
dev down > /dev/null
rm -r "$ROOT"/c/store? # they have seen what followed the first load
mv "$ROOT"/disks/* "$ROOT/c"
load "$ROOT/before.dump"
ends_with 4 'error: ' ask fsck --verbose
equal "$(grep 'error: ' "$ROOT/said" | grep -o '/d/[a-z/]*' | sort -u | xargs)" "/d/first/a /d/first/b /d/forced/c /d/held/free"
