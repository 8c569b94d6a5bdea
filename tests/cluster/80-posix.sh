#!/bin/bash
# Programs cannot tell DFS from a local disk: dfs_posix_tests passes for an ordinary user on one mount.
. "$(dirname "$0")/lib.sh"
. "$here/lib/posix.sh"
up --stores 2 --mounts 1 --replicas 2
chmod 755 "$ROOT/c"
begin "one mount, a user" 12345 "$M1/one-user"
all_pass
fsck_clean
