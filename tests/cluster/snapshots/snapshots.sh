#!/bin/bash
# A snapshot keeps a tree through every kind of change, its removal, a restart and a metadata restore. Restoring gives exactly that tree,
# also in a tight quota. Schedules keep the newest snapshots.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
up --stores 2 --mounts 2 --replicas 2
cd "$M1"
T=above/t
python3 "$here/../compat/tree.py" make $T
setfattr -n trusted.mark -v 1 $T/blocks
manifest $T > "$ROOT/manifest"
as_before() { manifest "$1" | diff "$ROOT/manifest" - || fail "$1 differs from the snapshot"; }
cp $T/blocks "$ROOT/blocks"
size=$(usage $T)
snapshot create "$M2/$T" one
ends_with 1 'already exists' snapshot create $T one
for name in 2h 2026-01-31 a/b ..; do ends_with 2 'not a valid snapshot name' snapshot create $T $name; done
ends_with 4 'no snapshot named' snapshot restore $T two
ends_with 4 'no snapshot named' snapshot rm $T/small one
equal "$(ls $T/small/.snap)" one
equal "$(usage $T/.snap/one)" "$size"

say "a write in place, with size and mtime as before"
overwrite $T/blocks
touch -r $T/.snap/one/blocks $T/blocks
cmp "$ROOT/blocks" "$M2/$T/.snap/one/blocks"
ends_with 1 Read-only overwrite $T/.snap/one/blocks
snapshot create above one
ask cat /$T/blocks --at one | cmp - "$ROOT/blocks"
"$DFS" get $T/blocks - --at one | cmp - "$ROOT/blocks"
snapshot rm above one
equal "$(fields .restored restore $T/blocks $T/cut --at one)" "1 0"
cmp "$ROOT/blocks" $T/blocks

say "rolling back"
inodes=$(stat -c %i $T $T/small/f100)
overwrite $T/rewritten
rm -r $T/{d0,cut,fifo,names/{symlink,"hard link"}}
mkdir -p $T/cut/new
echo new | tee $T/{d0,fifo,added,cut/new/file} > /dev/null
ln -s elsewhere $T/names/symlink
ln -f $T/small/f120 $T/small/f121
mv $T/small/f130 $T/moved
chown 7:7 $T/names $T/small/f140
setfacl -m u:7:rwx,d:u:7:rwx $T/small
setfattr -n user.new -v 1 $T $T/small/f150
snapshot restore $T/names one
[ -e $T/added ] || fail "restoring a subdirectory has changed its parent"
snapshot restore $T one
as_before "$M2/$T"
equal "$(stat -c %i $T $T/small/f100)" "$inodes"
ends_with 0 added "$DFS" trash ls $T
ask snapshot restore /$T one --to /clone -q
as_before clone
ends_with 1 'not empty' snapshot restore $T one --to clone

say "a path means what it meant in the snapshot"
mkdir -p swap/{a,b}
for name in a b; do echo $name > swap/$name/f; done
snapshot create swap s
mv swap/{a,c} && mv swap/{b,a}
snapshot restore swap/a s
equal "$(cat swap/a/f)" a
snapshot rm swap s
rm -r swap

say "in a quota where one file needs the room of another"
mkdir -p tight/sub
quota tight 10M --inodes 3
fill tight/a 9
fill tight/sub/b 1
snapshot create tight full
fill tight/a 1
fill tight/sub/b 9
snapshot restore tight full
diff -r tight tight/.snap/full
quota tight 5M
ends_with 1 'exceeds its quota' snapshot restore tight full

say "a rollback that an inner or an outer quota stops has removed no changed file"
mkdir -p outer/top/inner
fill outer/top/inner/f 6
snapshot create outer/top s
echo newer > outer/top/inner/f
for limited in outer outer/top/inner; do
  quota $limited 2M
  exceeds snapshot restore outer/top s
  equal "$(cat outer/top/inner/f)" newer
  "$DFS" quota rm $limited > /dev/null
done
ends_with 5 Read-only snapshot restore outer/top s --to outer/.snap/x

say "one file from the snapshot of a removed directory"
cp outer/top/.snap/s/inner/f "$ROOT/f"
rm -r outer
"$DFS" cat outer/top/inner/f --at s | cmp - "$ROOT/f"
"$DFS" restore -q outer/top/inner/f --at s
cmp outer/top/inner/f "$ROOT/f"
snapshot rm outer/top s
rm -r outer

say "the root, without the gateways' state"
mkdir -m 700 .dfs
touch .dfs/revoked
snapshot create . all
mv .dfs/revoked .dfs/issued
touch extra
equal "$(fields '.restored, .removed' snapshot restore . all)" "0 1"
equal "$(ls .dfs)" issued
snapshot rm . all

say "a person is asked before a removal, and a script is not"
mkdir asked
for name in a b; do snapshot create asked $name; done
ends_with 1 'nothing is changed' answering n "$DFS" snapshot rm asked a
ends_with 0 'Remove it?' answering y "$DFS" snapshot rm asked a
answering n sh -ec '"$0" snapshot rm asked b; read -r unused' "$DFS"
equal "$(fields .name snapshot ls asked)" ""

say "schedules"
mkdir timed
snapshot create timed manual
ends_with 2 'requires --keep' snapshot schedule timed --every 1h
ends_with 2 'not a valid interval' snapshot schedule timed --every 0s --keep 1
ends_with 2 'not a valid interval' snapshot schedule timed --every 60 --keep 1
for every in 24H '1 day' DAILY 1d; do snapshot schedule timed --every "$every" --keep 7; done
snapshot schedule timed --every 1s --keep 2
four_seen() {
  ls timed/.snap >> "$ROOT/seen"
  [ "$(sort -u "$ROOT/seen" | grep -c auto-1s)" -ge 4 ]
}
until_true 30 four_seen || fail "the schedule has taken only $(sort -u "$ROOT/seen")"
equal "$(fields '.everySec, .keep' snapshot schedule timed --every 1s --off)" "86400 7"
equal "$(fields .everySec snapshot ls timed)" "0 86400 1 1"

say "a removed directory, a restart, and a metadata backup"
rm -rf above clone
"$DFS" trash purge . --yes > /dev/null
equal "$(fields '.name, .path, .directoryRemoved' snapshot ls above)" "one $T true"
cd /
dev down > /dev/null
up
until_true 10 status_has 'snapshots 6.*schedules 1' || fail "the status lacks the snapshots"
fsck_clean
ask dump "$ROOT/dump" > /dev/null
dev down > /dev/null
rm -r "$ROOT"/c/name?
load_backup "$ROOT/dump" --data "$ROOT/c/name1" --yes > /dev/null
up
snapshot restore "$M1/$T" one
snapshot rm "$M1/$T" one
as_before "$M2/$T"
equal "$(fields .name snapshot ls "$M1/above")" ""
equal "$(fields .limitInodes quota ls "$M1")" 3
ends_with 0 'no schedule' "$DFS" snapshot schedule "$M1/timed" --off
ends_with 0 ' 0 errors' ask fsck
