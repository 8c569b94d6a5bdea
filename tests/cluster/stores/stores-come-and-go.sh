#!/bin/bash
# A new store takes its share, apart from the copies in its zone; a drain says why it stands, goes on across a restart of the name server under
# load, and leaves a store that can be removed and does not come back.
. "$(dirname "$0")/../lib.sh"
DFS_ZONE=east up --stores 2 --mounts 1 --replicas 2
of() { # STORE EXPRESSION: about `s`, the store in `dfs node ls`
  ask node ls "$1" --json | python3 -c "import json, sys; s = json.load(sys.stdin)['stores'][0]; sys.exit(not ($2))"
}
head -c 80000000 /dev/urandom > "$ROOT/big"
cp -r "$ROOT/big" /usr/include/linux "$M1/"
for block in $(seq 50); do echo | dd of="$M1/sparse" bs=1 seek=$((block * 4194304 - 1)) conv=notrunc status=none; done
"$DFS" sync "$M1" > /dev/null

say "plans and refusals"
ends_with 0 'repeat the command with --yes' ask node drain store1
ends_with 0 'repeat the command with --yes' ask node remove store1
of store1 's["duty"] == "normal"' || fail "a plan has changed something"
ends_with 4 'no store "store9"' ask node drain store9 --yes
ends_with 2 'takes a time' ask node maintain store1 --for soon
ask node maintain store1 --for 1h
ends_with 0 'store1 .* in maintenance until' ask node ls
ask node maintain store1 --end
ask node drain store1 --yes
ends_with 0 'store1 .* nothing moves: no other store' ask node ls
ask node drain store1 --cancel
until_true 20 healthy || fail "not healthy after the drain was taken back"

say "a store in another zone gets a copy of everything"
"$DFS_BUILD/storaged/dfs-storaged" --data "$ROOT/c/store3" --name store3 --zone west --scrub-days 3 --listen "unix:$ROOT/store3.sock" \
  --nameserver "$(member nameservers address)" --log-file "$ROOT/c/log/store3.log" &
until_true 20 status_has store3 || fail "it does not join"
until_true 90 of store3 's["duty"] == "normal" and s["heldBytes"] > 84e6' || fail "$(ask node ls)"
[ "$(du -sm "$ROOT/c/store3/segments" | cut -f1)" -lt 150 ] || fail "holes were filled: $(du -sm "$ROOT"/c/store?/segments)"
of store3 's["scrub"]["periodSec"] == 3 * 86400' || fail "--scrub-days: $(ask scrub status)"

say "a drain across a restart"
python3 "$here/load.py" "$M1/a" "$ROOT/journal" 8 1 & load=$!
ask node drain store1 --yes
restart_leader
until_true 120 of store1 's["duty"] == "drained" and s["heldBytes"] == 0' || fail "$(ask node ls)"
wait $load || fail "a program saw an error"
ask node remove store1 --yes
until_true 20 grep -q 'was removed from this cluster' "$ROOT/c/log/store1.log" || fail "the store is not told"
until_true 20 healthy || fail "not healthy without it"
fsck_clean

say "the other zone alone has all of it"
dev kill store2
echo 3 > /proc/sys/vm/drop_caches
cmp "$ROOT/big" "$M1/big"
diff -r /usr/include/linux "$M1/linux"
python3 "$here/load.py" verify "$M1/a" "$ROOT/journal"
