#!/bin/bash
# Programs cannot tell DFS from a local disk: dfs_posix_tests passes for root on one mount, and for root and a user across two.
. "$(dirname "$0")/lib.sh"
. "$here/lib/posix.sh"
up --stores 2 --mounts 2 --replicas 2
chmod 755 "$ROOT/c"
begin "one mount, root" 0 "$M1/one"
begin "two mounts, root" 0 "$M1/two" "$M2/two"
begin "two mounts, a user" 12345 "$M1/two-user" "$M2/two-user"
all_pass
fsck_clean
