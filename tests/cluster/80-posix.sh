#!/bin/bash
# Programs cannot tell DFS from a local disk: dfs_posix_tests passes for root across two mounts, and for an ordinary user on one.
. "$(dirname "$0")/lib.sh"
. "$here/lib/posix.sh"
up --stores 2 --mounts 2 --replicas 2
chmod 755 "$ROOT/c"
begin "two mounts, root" 0 "$M1/two" "$M2/two"
begin "one mount, a user" 12345 "$M1/one-user"
all_pass
fsck_clean
