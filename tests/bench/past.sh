#!/bin/bash
# What the past costs: milliseconds to overwrite, replace and remove files in a cluster without one, and in one with the default rule.
# `remove` deletes files that are saved, `old` those that are not short-lived, `scratch` writes files and deletes them at once.
#
#   tests/bench/past.sh [BUILD]
#
# FILES=N of 4 KiB (10000; a tenth of them is overwritten and replaced). ROUNDS=N (5). Each time ends when the name server has everything
# on its disk. Needs root, and a machine on which nothing else runs.
set -euo pipefail
cd "$(dirname "$0")/../.."
dfs=$(realpath "${1:-build/release}")/tools/dfs
files=${FILES:-10000}
work=$(mktemp -d /tmp/dfs-bench.XXXXXX)
mount=$work/c/mount1
trap '"$dfs" dev down --root "$work/c" > /dev/null 2>&1 || true; rm -rf "$work"' EXIT

timed() { # COMMAND...
  local start
  start=$(date +%s%N)
  "$@"
  sync "$mount"
  printf '%10d' $((($(date +%s%N) - start) / 1000000))
}
write() { # COUNT SUFFIX: under the name with that suffix first
  /usr/bin/python3 - "$mount/d" "$@" << 'END'
import os, sys
top, count, suffix = sys.argv[1:]
for i in range(int(count)):
    with open(f'{top}/{i}{suffix}', 'wb') as file:
        file.write(os.urandom(4096))
    if suffix:
        os.rename(file.name, f'{top}/{i}')
END
}
scratch() {
  mkdir "$mount/d"
  write $((files / 5)) ''
  rm -r "$mount/d"
}

printf '%10s' create overwrite replace remove scratch old past
echo
for _ in $(seq "${ROUNDS:-5}"); do
  for days in 0 7; do
    DFS_KEEP_DAYS=$days "$dfs" dev up --root "$work/c" --stores 2 --mounts 1 --replicas 2 > /dev/null
    mkdir "$mount/d"
    timed write "$files" ''
    timed write $((files / 10)) ''
    timed write $((files / 10)) '~'
    timed rm -r "$mount/d"
    timed scratch
    "$dfs" keep "$mount" --days "$days" --min-age 0s > /dev/null
    mkdir "$mount/d"
    timed write "$files" '' > /dev/null
    timed rm -r "$mount/d"
    "$dfs" status --root "$work/c" | sed -n 's/^history\([^;]*\).*/\1/p'
    "$dfs" dev down --root "$work/c" > /dev/null
    rm -r "$work/c"
  done
done | tee "$work/times"
/usr/bin/python3 - "$work/times" << 'END'
import statistics, sys
columns = zip(*(map(int, line.split()[:6]) for line in open(sys.argv[1])))
print(*(f'{statistics.median(c[1::2]) / statistics.median(c[::2]):10.2f}' for c in columns), '  ratio of the medians', sep='')
END
