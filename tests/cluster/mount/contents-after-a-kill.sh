#!/bin/bash
# What a killed mount leaves: names in order, up to the last fsync at least; contents that were synced, replaced a file by rename, were
# read elsewhere or are older than 5 seconds. Other new files may be empty or short, but hold no wrong bytes.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 2 --replicas 2
mkdir "$M1/d"
echo old > "$M1/replaced"
echo aged > "$M1/aged"
sleep 8 # with a margin for a busy machine
echo seen > "$M1/seen"
cat "$M2/seen" > /dev/null
echo replaced > "$M1/new"
mv "$M1/new" "$M1/replaced"
for i in $(seq 300); do
  echo "file $i" > "$M1/d/$i"
  [ "$i" != 200 ] || sync "$M1/d/$i"
done
dev kill mount1

for f in aged seen replaced; do [ "$(cat "$M2/$f")" = $f ] || fail "$f has lost its contents"; done
[ "$(cat "$M2/d/200")" = "file 200" ] || fail "the synced file has lost its contents"
left=("$M2"/d/*)
for i in $(seq ${#left[@]}); do
  [ -e "$M2/d/$i" ] || fail "name $i is missing, though later ones exist"
  [ ! -s "$M2/d/$i" ] || cmp "$M2/d/$i" <<< "file $i"
done
