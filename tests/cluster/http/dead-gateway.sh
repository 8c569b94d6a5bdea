#!/bin/bash
# The hidden files of a gateway that dies while it replaces or moves something expire, and their space returns. Those of a living one stay.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/s3.sh"
up --stores 2 --replicas 2 --mounts 2
make_s3_home
install -d -o 1500 -g 1500 "$D/bucket"
install -d -g 1600 -m 2770 "$D/single" # the user may write there only through a group
"$DFS" policy set "$D/single" --replicas 1 --yes > /dev/null
"$DFS" quota set "$D/bucket" 1G > /dev/null # so each link is a command of its own
TOKEN=$(ask token create 1500:1500,1600 --path /home 2> /dev/null)
head -c 100k /dev/urandom > "$ROOT/data"

parts() { find "$D" -name '*.dfs-part' -prune; }
has_parts() { [ -n "$(parts 2> /dev/null)" ]; }
has_records() { [ -n "$(ls "$M1/.dfs/parts")" ]; }
is_tidy() { ! has_parts && ! has_records; }
put_all() { # REPETITIONS
  local n urls=()
  for ((n = 0; n < $1; ++n)); do urls+=(-T "$ROOT/data" "$URL/bucket/key[1-16]"); done
  curl -fs -m 60 --fail-early -Z --parallel-immediate --parallel-max 16 --aws-sigv4 aws:amz:us-east-1:s3 -u "$ACCESS_KEY:$SECRET_KEY" \
    -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "${urls[@]}" 2> /dev/null
}
move() { curl -fsS -m 300 -H "Authorization: Bearer $TOKEN" -X MOVE -H "Destination: $URL/$2" "$URL/$1"; }
kill_gateway() { kill -9 "$GATEWAY" && { wait || true; }; } 2> /dev/null
expect_tidied() {
  serve s3 tidy --keep-uploads 1s
  until_true 60 is_tidy || fail "left: $(parts) $(ls -l "$M1/.dfs/parts")"
  kill "$GATEWAY"
  wait "$GATEWAY"
}

say "replacing"
serve s3 one
put_all 3 || fail "a PUT fails"
until_true 10 is_tidy || fail "finished uploads have left: $(parts) $(ls -l "$M1/.dfs/parts")"
kill "$GATEWAY"
wait "$GATEWAY"
serve s3 one --keep-uploads 1s
ls "$M2/home/bucket" > /dev/null
dev stop mount2 > /dev/null # the links wait until it has dropped that listing
put_all 1 &
until_true 10 has_records || fail "no hidden name is recorded"
sleep 0.5
kill_gateway
dev cont mount2 > /dev/null
until_true 30 has_parts || fail "the gateway was not killed between a link and its rename"
expect_tidied
for n in $(seq 16); do cmp "$D/bucket/key$n" "$ROOT/data"; done
[ "$(find "$D/bucket" -mindepth 1 | wc -l)" = 16 ] || fail "there is more than the objects"

mkdir -p "$D/tree/inner"
for n in $(seq 10); do ln -s "$n" "$D/tree/link$n" && cp "$ROOT/data" "$D/tree/inner/$n"; done
chown -hR 1500:1500 "$D/tree"
cp -a "$D/tree" "$ROOT/tree"
"$DFS" sync "$M1"
each_store() { dev "$1" store1 && dev "$1" store2; } > /dev/null
begin_move() { # It waits for the stores
  serve http web --keep-uploads 1s --patience 60
  each_store stop
  move tree single/tree 2> /dev/null &
  until_true 30 has_parts || fail "the move makes no hidden copy"
}

say "moving between policies"
begin_move
kill_gateway
each_store cont
expect_tidied
diff -r --no-dereference "$D/tree" "$ROOT/tree"

say "a copy with another user's files"
begin_move
kill_gateway
each_store cont
install -d -m 700 -o 1600 "$(parts)/foreign"
touch "$(parts)/foreign/file"
serve s3 tidy --keep-uploads 1s
until_true 60 grep -q 'may not remove' "$ROOT/c/log/tidy.log" || fail "no gateway looks at the copy"
[ "$(cd "$(parts)" && find . -mindepth 1 | paste -sd " ")" = "./foreign ./foreign/file" ] || fail "not exactly the user's files were removed"
rm -r "$(parts)"

say "a move that outlasts the lifetime"
: > "$ROOT/c/log/tidy.log"
begin_move
mover=$!
until_true 30 grep -q 'stays for now' "$ROOT/c/log/tidy.log" || fail "no gateway looks at the copy"
each_store cont
wait $mover || fail "the move fails"
diff -r --no-dereference "$D/single/tree" "$ROOT/tree"
until_true 10 is_tidy || fail "the move has left: $(parts) $(ls -l "$M1/.dfs/parts")"
until_true 60 healthy || fail "the cluster does not recover"
fsck_clean
