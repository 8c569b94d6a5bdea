#!/bin/bash
# A store whose disk comes back older (a restored copy) or emptied does not win against the whole copy when everything has lost its power.
# What only its newer disk had is waited for until a person gives that up.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 1 --replicas 2
mkdir "$M1/d"
write() { # WORD: in place, all of one length
  for i in $(seq 20); do echo "$1" 1<> "$M1/d/f$i"; done
  "$DFS" sync "$M1"
}
reads() { # WORD, by a client that has cached nothing
  rm -rf "$ROOT/read"
  timeout 40 "$DFS" get -rq --root "$ROOT/c" /d "$ROOT/read" || return 1
  [ "$(sort "$ROOT"/read/f* | uniq -c | xargs)" = "20 $1" ]
}
well() { until_true 60 healthy || fail "not healthy after a minute: $*"; }
copy_of() { # STORE, as it is while it is stopped
  dev kill "$1"
  cp -a "$ROOT/c/$1" "$ROOT/copy"
  dev start "$1"
  well "$1 was copied"
}
put_back() {
  rm -r "${ROOT:?}/c/$1"
  mv "$ROOT/copy" "$ROOT/c/$1"
}
cut_power() { # what the machine remembers of its stores goes too
  cells=$("$DFS" status --root "$ROOT/c" --json | python3 -c "
import json, sys
print(*['/run/dfs/' + s['uuid'] + '.since' for s in json.load(sys.stdin)['stores']])")
  # shellcheck disable=SC2046
  kill -9 $(python3 -c "
import json
c = json.load(open('$ROOT/c/cluster.json'))
print(*[m['pid'] for l in ('nameservers', 'stores', 'mounts') for m in c[l]])")
  # shellcheck disable=SC2086
  rm $cells
}
told() { "$DFS" status --root "$ROOT/c" | grep -A3 "$1"; }

write word1
copy_of store1
write word2
cut_power
put_back store1
up
reads word2 || fail "a disk from before has won"
well "the power cut"
fsck_clean
dev kill store2
until_true 20 told STORE_DOWN > /dev/null || fail "nobody tells that store2 is down" # or it would seem to be well before it is
reads word2 || fail "the restored store has not been made whole"
dev start store2
well "store2 is back"

say "an emptied disk"
cut_power
find "$ROOT/c/store1" -mindepth 1 ! -name identity -delete
up
reads word2 || fail "an emptied disk has won"
well "the second power cut"
fsck_clean

say "the last whole copy is replaced by an older one"
copy_of store1
dev kill store2
until_true 20 told STORE_DOWN > /dev/null || fail "nobody tells that store2 is down"
write word3
dev kill store1
put_back store1
dev start store1 || true
until_true 20 told STORE_DISK_OLDER || fail "nobody tells that the disk is older"
ends_with 1 'nothing is changed' answering n "$DFS" give-up-disk store1 --root "$ROOT/c"
grep -q 'Give it up?' "$ROOT/said" || fail "no question: $(cat "$ROOT/said")"
"$DFS" give-up-disk store1 --root "$ROOT/c"
reads word2 || fail "what is left is not served"
dev start store2
well "store1's newer disk was given up"
fsck_clean
