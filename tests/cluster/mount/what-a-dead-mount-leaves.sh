#!/bin/bash
# Who is killed amid a stream of changes of names leaves a state that once was: nothing from the middle is missing, nothing that was
# synced, and no more than the last moment.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 2 --replicas 2
for seed in 1 2 3 4; do
  mkdir "$M1/$seed" "$ROOT/$seed"
  python3 "$here/mount/names_until_killed.py" "$M1/$seed" "$M2/$seed" "$ROOT/$seed" $seed \
    "$DFS" dev kill --root "$ROOT/c" mount1 || fail "seed $seed"
  dev start mount1
done
fsck_clean
