#!/bin/bash
# A `dfs watch` that is stopped, or whose output nobody reads, holds up neither writers nor other watchers. When it goes on, it tells all
# that has happened, or says `rescan`. RENAMES (150000) is more than the name servers remember.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/cluster/lib/watch.sh
. "$here/lib/watch.sh"
renames=${RENAMES:-150000}
up --stores 1 --mounts 2 --replicas 1
cd "$ROOT"
mkdir "$M1/tree" "$M1/tree/quiet"
"$DFS" sync "$M1" > /dev/null
start=$(cursor_of "$M2/tree")
follow stopped "$DFS" watch "$M2/tree"
stopped=$!
kill -STOP $stopped
mkfifo unread.out
exec 3<> unread.out
follow unread "$DFS" watch "$M2/tree"
unread=$!
follow other "$DFS" watch "$M2/tree/quiet"

say "a few changes"
for n in $(seq 50); do timeout "$PATIENCE" dd of="$M1/tree/quiet/$n" conv=fsync status=none <<< "$n"; done
tells other closed 50
kill -CONT $stopped
tells stopped closed quiet/50
[ "$(grep -c ^closed stopped.out)" = 50 ] || fail "events are missing"
is_silent_about stopped rescan

say "$renames renames"
kill -STOP $stopped
timeout 600 python3 - "$M1/tree" "$renames" << 'END'
import os, sys
os.chdir(sys.argv[1])
os.mknod('0'.zfill(250))
for n in range(int(sys.argv[2])):
    os.rename(str(n).zfill(250), str(n + 1).zfill(250))
END
mkdir "$M1/tree/quiet/after"
until_true "$PATIENCE" grep -qE 'after|rescan' other.out || fail "another watcher is held up"
memory=$(awk '/^RssAnon/ { print $2 }' "/proc/$unread/status")
((memory < 65536)) || fail "the watcher that nobody reads has $memory KiB"
kill -CONT $stopped
until_true "$PATIENCE" grep -qE 'after|rescan' stopped.out || fail "the stopped watcher does not go on"
mkdir "$M1/tree/last"
tells stopped created last
"$DFS" watch "$M2/tree" --once --since "$start" > past.out 2> /dev/null
for name in stopped past; do
  grep -qxF "$(line rescan .)" $name.out || [ "$(grep -c ^moved $name.out)" = "$renames" ] || fail "$name skips events silently"
done
((renames < 150000)) || tells past rescan .
