#!/bin/bash
# A mirror cannot be read while it is updated. Its events wait for that, also those of files that the watching mount has cached.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/cluster/lib/watch.sh
. "$here/lib/watch.sh"
# shellcheck source=tests/cluster/lib/mirror.sh
. "$here/lib/mirror.sh"
up --closed --stores 1 --mounts 1 --replicas 1
without_ssh
cd "$M1"
mkdir source copy
for name in changed removed; do echo old > source/$name; done
"$DFS" mirror add "$(url "$M1/source")" copy --no-timer -q
mount_with watching notify
cat "$ROOT"/watching/copy/* > /dev/null
follow events inotifywait -m -e create,modify,move,delete --format $'%e\t%f' "$ROOT/watching/copy"

echo new >> source/changed
rm source/removed
for n in $(seq 20); do head -c 1500000 /dev/urandom > "source/new$n"; done
"$DFS" mirror sync copy -q
tells events DELETE removed
for name in changed new{1..20}; do
  until_true "$PATIENCE" grep -qP "\t$name\$" "$ROOT/events.out" || fail "no event for $name: $(< "$ROOT/events.out")"
done
diff -r source "$ROOT/watching/copy"
