#!/bin/bash
# A metadata backup from before the encoding has all cold files: for dfs rescue without any one disk, and for dfs load, which lists only
# the file that was written since. With too few disks, rescue names the gaps and invents nothing.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/cold.sh"
up_machines 3 --replicas 2 --mounts 1
create 5 d/{same,changed}
create 4 d/holes
in_both "$M1" . fallocate -p -o 1M -l 256K d/holes
create 3 frozen/a
snapshot create "$M1/frozen" s
"$DFS" sync "$M1"
ask dump --to-stores > /dev/null
in_both "$M1" . dd if="$MODEL/d/same" of=d/changed count=1 conv=notrunc,fsync status=none
create 3 d/later
policy set "$M1" --cold 2+1 --after 0 --yes
await_code 2+1 "$M1"/{d,frozen}/*
leader=$(of_leader id)
dev down > /dev/null

rescue() { rm -rf "$ROOT/out" && (cd "$ROOT/c" && "$DFS" rescue --to "$ROOT/out" --data "$@"); }
for pair in 12 13 23; do
  say "rescue from stores $pair"
  rescue "$leader" "store${pair:0:1}" "store${pair:1}" > /dev/null
  diff -r -x .dfs "$MODEL" "$ROOT/out"
done
(($(du -k "$ROOT/out/d/holes" | cut -f 1) < 4000)) || fail "the hole is filled"
ends_with 3 'too few good fragments' rescue "$leader" store1
python3 - {"$MODEL","$ROOT/out"}/d/same <<'PYTHON' || fail "wrong bytes"
import sys
with open(sys.argv[1], 'rb') as model, open(sys.argv[2], 'rb') as rescued:
    while unit := model.read(4096):
        assert rescued.read(4096) in (unit, bytes(4096))
PYTHON
modified() { grep -o '/[a-z/]*: modified in place' "$ROOT/said" | cut -d : -f 1 | xargs; }
ends_with 3 'dfs-loose-blocks' rescue store2 store3
equal "$(modified)" /d/changed
mv "$ROOT"/out/dfs-loose-blocks/* "$ROOT/out/d/later"
diff -r "$MODEL/d" "$ROOT/out/d"

say "the name servers are lost"
rm -r "$ROOT"/c/name? "$MODEL/d/later"
ends_with 0 'loaded into' load_backup "$ROOT"/c/store? --data "$ROOT/c/name1" --yes
equal "$(modified)" /d/changed
up
matches_model "$M1"
cmp "$MODEL/frozen/a" "$M1/frozen/.snap/s/a"
ends_with 0 '1 blocks are kept' ask fsck
equal "$(modified)" /d/changed
dd if="$MODEL/d/changed" of="$M1/d/changed" bs=1M conv=fsync status=none
ask fsck --repair --discard-kept --yes > /dev/null
await_consistent
matches_model "$M1"
