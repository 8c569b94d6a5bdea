#!/bin/bash
# A scrub finds damaged metadata backups, which are replaced or reported. Load, rescue and fsck list exactly the files that were modified in
# place after the backup, and health and fsck tell of those that have lost data.
. "$(dirname "$0")/../lib.sh"
DFS_BACKUP_DIR=$ROOT/backups up --stores 2 --mounts 1 --replicas 2
C=$ROOT/c
poke() { printf changed | dd of="$1" bs=1 seek=300 conv=notrunc,fsync status=none; }
loads() { load_backup "$1" --data "$ROOT/unused" > /dev/null 2>&1; }
lists() { # NAMES CODE COMMAND...
  ends_with "$2" 'modified in place' "${@:3}"
  [ "$(sed -n 's|.*/\(.*\): modified in place.*|\1|p' "$ROOT/said" | sort | xargs)" = "$1" ] || fail "${*:3}: $(cat "$ROOT/said")"
}
for f in before edited punched shortened moved; do head -c 50000 /dev/urandom > "$M1/$f"; done

say "damaged backups are replaced"
ask dump --to-stores
for f in "$C"/store1/backups/* "$ROOT"/backups/*; do poke "$f"; done
truncate -s -5 "$C"/store2/backups/*
ask scrub start
for place in "$C"/store? "$ROOT/backups"; do until_true 30 loads "$place" || fail "no intact backup in $place"; done
until_true 30 healthy || fail "not healthy"

say "or reported, where automatic backups are off"
each_name_server kill
DFS_BACKUP_EVERY=0 each_name_server start
until_true 40 healthy || fail "not healthy"
for f in "$C"/store1/backups/*; do poke "$f"; done
ask scrub start
until_true 30 status_has 'backup is damaged on store1' || fail "not reported"
poke "$M1/before"
ask dump --to-stores
poke "$M1/edited"
until_true 30 healthy || fail "still reported"

say "changes since the backup"
fallocate -p -o 8192 -l 8192 "$M1/punched"
truncate -s 10 "$M1/shortened"
echo more >> "$M1/shortened"
mv "$M1/moved" "$M1/elsewhere"
"$DFS" sync "$M1"
changed="edited punched shortened"
lists "$changed" 0 load_backup "$C/store1" --data "$ROOT/while-stores-run" --yes
dev down
rm -r "$C"/name?
lists "$changed" 3 "$DFS" rescue --data "$C"/store? --to "$ROOT/rescued"
lists "$changed" 0 load_backup "$C/store1" --data "$C/name1" --yes
up
until_true 60 status_has '1 file is damaged' || fail "the shortened file is not counted"
until_true 60 status_has ' 0 with fewer copies, 0 waiting' || fail "the chains are not whole"
poke "$M1/moved"
lists "$changed" 4 ask fsck
grep -q 'error: .*/shortened' "$ROOT/said" || fail "$(cat "$ROOT/said")"
for f in edited shortened; do echo restored > "$M1/$f"; done
lists punched 0 ask fsck
until_true 30 status_lacks FILES_DAMAGED || fail "still counted"
