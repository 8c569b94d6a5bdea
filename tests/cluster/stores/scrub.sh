#!/bin/bash
# What dd has written into a store's files is mended while programs read, by a scrub or by `dfs fsck --repair`, and is counted.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 2 --replicas 2
damage() { # STORE
  local segment unit
  for segment in "$ROOT/c/$1"/segments/*; do
    for unit in 0 5 1024 2048 3072; do
      dd if=/dev/urandom of="$segment" bs=4096 seek=$unit count=1 conv=notrunc,fsync status=none
    done
  done
}
head -c 20000000 /dev/urandom > "$ROOT/big"
cp -r "$ROOT/big" /usr/include/linux "$M1/"
"$DFS" sync "$M1" > /dev/null

say "a scrub"
(until [ -e "$ROOT/stop" ]; do dd if="$M2/big" iflag=direct bs=1M status=none | cmp - "$ROOT/big"; sleep 0.2; done) & reader=$!
damage store1
ends_with 0 '^store1 is scrubbing$' ask scrub start store1
scrubbed() { grep -q '^store1  *within 14 days .*Z  *[1-9][0-9]*  *0$' <<< "$(ask scrub status)"; }
until_true 60 scrubbed || fail "$(ask scrub status)"
touch "$ROOT/stop"
wait $reader || fail "a reader saw an error"
status_has 'NOTE  BLOCKS_MENDED  store1' || fail "status does not tell of it"
ends_with 0 '^dfs_store_repaired_total [1-9]' status_page -f "http://$(member stores http)/metrics"

say "fsck, with the same places bad on the other store"
damage store2
ends_with 0 'repeat the command with --yes' ask fsck --repair
ends_with 0 '0 errors, 0 warnings' ask fsck --repair --yes
ends_with 0 '^0 replicas were found bad' ask fsck --repair --yes
dev kill store1
echo 3 > /proc/sys/vm/drop_caches
cmp "$ROOT/big" "$M2/big"
diff -r /usr/include/linux "$M2/linux"
