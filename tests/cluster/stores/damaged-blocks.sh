#!/bin/bash
# A damaged copy is replaced by a good one. Where all copies of a block are damaged, health, status and fsck say so and name the file, also
# after restarts, until the file is gone.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 1 --replicas 2
state() { "$DFS" health --root "$ROOT/c" 2> "$ROOT/health" || true; }
is() { [ "$(state)" = "$1" ]; }
damage() { # STORE FILE: that store's bytes of it
  python3 - "$ROOT/c/$1/segments" "$2" <<'P'
import os, sys
wanted = open(sys.argv[2], 'rb').read(4096)
done = 0
for top, _, files in os.walk(sys.argv[1]):
    for name in files:
        with open(os.path.join(top, name), 'r+b') as f:
            at = f.read().find(wanted)
            if at >= 0:
                f.seek(at + 100)
                f.write(bytes(b ^ 1 for b in wanted[100:116]))
                done += 1
assert done > 0, 'these bytes are nowhere'
P
}
reads() { echo 3 > /proc/sys/vm/drop_caches; cmp "$ROOT/$1" "$M1/$1"; }

name=$(printf 'caf\351')
for f in one two "$name"; do
  head -c 20000 /dev/urandom > "$ROOT/$f"
  cp "$ROOT/$f" "$M1/"
done
"$DFS" sync "$M1"

say "one copy"
damage store1 "$ROOT/one"
damage store2 "$ROOT/two"
for f in one two; do reads "$f" || fail "$f was not read from the good copy"; done
until_true 20 is ok || fail "not mended: $(cat "$ROOT/health")"

say "all copies"
for s in store1 store2; do damage $s "$ROOT/$name"; done
reads "$name" 2> "$ROOT/err" && fail "damaged bytes were read"
grep -q "Input/output error" "$ROOT/err" || fail "$(cat "$ROOT/err")"
until_true 20 is critical || fail "health: $(state)"
names_both() { is critical && grep -q "1 block is lost.*(store[12], store[12])" "$ROOT/health"; }
until_true 20 names_both || fail "$(cat "$ROOT/health")"
"$DFS" status --root "$ROOT/c" | grep -q "^CRITICAL  BLOCKS_LOST" || fail "$("$DFS" status --root "$ROOT/c")"
status_page -f "http://$(of_leader http)/metrics" | grep "^dfs_nameserver_lost_blocks 1" > /dev/null || fail "metrics"
status_page -f "http://$(member stores http)/status" | python3 -c "import json, sys; assert json.load(sys.stdin)['lostBlocks'] == 1"
code=0; "$DFS" fsck --root "$ROOT/c" > "$ROOT/out" || code=$?
[ $code = 4 ] && grep -qF "of /caf\\xe9 (piece 0) is lost" "$ROOT/out" || fail "fsck $code: $(cat "$ROOT/out")"

say "after restarts"
for d in store1 store2 $(name_servers); do dev kill $d; done
for d in $(name_servers) store1 store2; do dev start $d; done
until_true 40 eval '"$DFS" status --root "$ROOT/c" | grep -q "BLOCKS_LOST"' || fail "forgotten: $("$DFS" status --root "$ROOT/c")"

say "removed"
rm "$M1/$name"
until_true 50 is ok || fail "$(cat "$ROOT/health")"
reads one
fsck_clean
