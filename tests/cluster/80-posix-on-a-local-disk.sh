#!/bin/bash
# What dfs_posix_tests demands of DFS holds on a local disk too. This tests the tests, and starts no cluster.
. "$(dirname "$0")/lib.sh"
. "$here/lib/posix.sh"
[[ $(stat -f -c %T "$ROOT") == @(ext2/ext3|xfs) ]] || skip "$ROOT is on no local disk to compare with"
begin "a local disk, root" 0 "$ROOT/local"
begin "a local disk, a user" 12345 "$ROOT/local-user"
all_pass
