#!/bin/bash
# By default a mount comes back after a crash, and loses no write: recover.py has the claims. Arguments select tests.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 1 --replicas 2
chmod 755 "$ROOT"
install -D -t "$ROOT/bin" "$DFS" "$DFS_MOUNT"
NAMESERVER=$(name_servers address | paste -sd ,)
TOKEN=$(status_token)
export ROOT NAMESERVER TOKEN
mkdir "$ROOT/mount"
ends_with 2 'crashes per minute' "$DFS_MOUNT" "$ROOT/mount" -o recover=0
ends_with 32 'ulimit -f' prlimit --fsize=1000000 "$DFS_MOUNT" "$ROOT/mount" -o recover --nameserver "$NAMESERVER"
python3 -B "$here/mount/recover.py" --failfast "$@"
ask fsck > "$ROOT/fsck" || fail "$(cat "$ROOT/fsck")"
