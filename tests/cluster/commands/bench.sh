#!/bin/bash
# `dfs bench` reports every workload, and leaves nothing behind, also when it is interrupted.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 1 --replicas 2
mkdir "$M1/d"
is_empty() { [ -z "$(ls -A "$M1/d")" ]; }

ends_with 0 'random read, 4 KiB .* ops/s' "$DFS" bench "$M1/d" --seconds 0.1
is_empty || fail "something is left"
"$DFS" bench "$M1/d" --seconds 0.1 --json | python3 -c '
import json, sys
results = json.load(sys.stdin)["results"]
assert len({one["name"] for one in results if one["rate"] > 0}) == 9, results'

"$DFS" bench "$M1/d" --seconds 60 > /dev/null 2>&1 &
has_begun() { ! is_empty; }
until_true 10 has_begun
kill $!
! wait $! || fail "it goes on after SIGTERM"
is_empty || fail "something is left after SIGTERM"

ends_with 4 'No such file' "$DFS" bench "$M1/missing"
ends_with 2 seconds "$DFS" bench "$M1/d" --seconds 0
ends_with 2 seconds "$DFS" bench "$M1/d" --seconds nan
fsck_clean
