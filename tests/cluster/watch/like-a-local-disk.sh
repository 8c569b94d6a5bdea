#!/bin/bash
# Random changes on one mount give, on another with `-o notify`, the inotify events that they give on a local disk, and a tree that is
# rebuilt from `dfs watch` equals the real one; also through a failover and remounts. DFS_SEED (1) and DFS_STEPS (300) choose the changes.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/cluster/lib/watch.sh
. "$here/lib/watch.sh"
up --nameservers 3 --stores 1 --mounts 1 --replicas 1
mount_with watching notify
mkdir -p "$ROOT/local/inside" "$M1/tree/inside"
"$DFS" sync "$M1" > /dev/null
follow feed ask watch /tree/inside --json

export ROOT DFS
export -f restart_leader of_leader reported_leader name_servers until_true dev fail
remount='"$DFS" remount "$ROOT/watching"'
python3 "$here/watch/oracle.py" "$ROOT/local" "$M1/tree" "$ROOT/watching/tree" --feed "$ROOT/feed.out" \
  --seed "${DFS_SEED:-1}" --steps "${DFS_STEPS:-300}" --fault "$remount" --fault restart_leader --fault "$remount"
fsck_clean
