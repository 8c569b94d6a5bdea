#!/bin/bash
# The calls by which `-o notify` makes the kernel send events change nothing and mislead nobody: echoes.py has the claims.
# Arguments select tests. STORM: files in a storm (1500).
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/cluster/lib/watch.sh
. "$here/lib/watch.sh"
up --stores 1 --mounts 1 --replicas 1
NAMESERVER=$(addresses)
export ROOT NAMESERVER DFS DFS_MOUNT
python3 "$here/watch/echoes.py" -v "$@"
has_no_orphans() { ask status --json | jq -e '.counts.orphans == 0' > /dev/null; }
until_true 60 has_no_orphans || fail "removed files keep their space"
fsck_clean
