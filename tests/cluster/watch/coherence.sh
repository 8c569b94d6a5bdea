#!/bin/bash
# Mounts with `-o notify` on which everything is watched pass the coherence checks and the differential test.
# Arguments select checks of coherence.py. COHERENCE_ROUNDS (300), SECONDS_EACH (20) and SEED (1) are as for those tests.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/cluster/lib/watch.sh
. "$here/lib/watch.sh"
hash inotifywait || skip "it needs inotify-tools"
DFS_OPTION=notify${DFS_OPTION:+,$DFS_OPTION} up --stores 2 --mounts 2 --replicas 2
chmod 755 "$ROOT" "$ROOT/c"
mkdir -m 755 "$ROOT/reference" "$M1/one" "$M1/two"
follow first inotifywait -rm -e modify,attrib,close_write,move,create,delete --format %f "$M1"
first=$!
follow second inotifywait -rm -e modify,attrib,close_write,move,create,delete --format %f "$M2"
second=$!
both_echo() { # NAME
  mkdir "$M2/one/$1-2" "$M1/one/$1-1"
  PATIENCE=$((PATIENCE * 10)) tells first "$1-2"
  PATIENCE=$((PATIENCE * 10)) tells second "$1-1"
}
both_echo start

say "coherence"
python3 "$here/coherence.py" "$M1" "$M2" "${COHERENCE_ROUNDS:-300}" "$@"
both_echo coherent

seconds=${SECONDS_EACH:-20}
differential() { timeout $((seconds + 120)) "$DFS_BUILD/tests/dfs_posix_differential" --seed "${SEED:-1}" --seconds "$seconds" "$ROOT/reference" "$@"; }
case $(stat -f -c %T "$ROOT") in
  ext2/ext3 | xfs)
    say "differential, on one mount"
    kill "$first" "$second" # it compares access times, which their listings would move
    wait "$first" "$second" || true
    mount_with lister noatime
    follow first python3 "$here/watch/watch_trees.py" "$M1" "$ROOT/lister" one two
    follow second python3 "$here/watch/watch_trees.py" "$M2" "$ROOT/lister" one two
    differential "$M1/one"
    say "differential, on two mounts"
    differential "$M1/two" "$M2/two"
    both_echo end
    ;;
  *) skip_part "$ROOT is on no local disk to compare with" ;;
esac
fsck_clean
