#!/bin/bash
# Prints the version of these sources: the release, and the UTC time and id of the commit, as in 0.4.0+git20260131.1200.abc1234.
# Where the commit is unknown, the release alone. Programs of all releases take it as one word and order it with strverscmp(3).
set -euo pipefail
source=$(dirname "$0")/..

release=$(sed -n 's/^project(dfs VERSION \([0-9.]*\).*/\1/p' "$source/CMakeLists.txt")
commit='$Format:%ct %H$' # `git archive` fills this in
if [[ $commit != [0-9]* ]]; then
  # With --git-dir, git ignores a repository further up, and lets root read the clone of the user whose code it is building.
  commit=$(git --git-dir="$source/.git" log -1 --no-show-signature --format='%ct %H' 2> /dev/null) || commit=
fi
read -r seconds id <<< "$commit"
echo "$release${id:++git$(date -u -d "@$seconds" +%Y%m%d.%H%M).${id:0:7}}"
