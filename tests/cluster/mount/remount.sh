#!/bin/bash
# `dfs remount` replaces a mount's program under those who use it: remount.py has the claims. Arguments select tests.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 1 --replicas 2
chmod 755 "$ROOT"
install -D -t "$ROOT/bin" "$DFS" "$DFS_MOUNT" "$DFS_BUILD/nameserver/dfs-nameserver"
NAMESERVER=$(name_servers address | paste -sd ,)
export ROOT NAMESERVER
python3 -B "$here/mount/remount.py" --failfast "$@"
ask fsck > "$ROOT/fsck" || fail "$(cat "$ROOT/fsck")"
