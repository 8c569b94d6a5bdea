#!/bin/bash
# A mount is replaced every second under databases, git, fio and contention with a second mount, while leaders are killed: no program
# sees an error or stale data, and the process does not grow. DURATION: seconds (60).
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/cluster/lib/live.sh
. "$here/lib/live.sh"

count() { { flock 3 && read -r n < "$1/counter" && echo $((n + 1)) > "$1/counter"; } 3> "$1/lock" && echo "$n" >> "$1/counted"; }
commit() {
  date +%N > "$M1/git/$((RANDOM % 50))" && git -C "$M1/git" add . && git -C "$M1/git" -c user.name=t -c user.email=t@t commit -qm change
}
workers=()
repeat() { # NAME COMMAND...: until the end. NAME.done gets a line for each round
  while [ ! -e stop ]; do
    "${@:2}" &> "$1.out" || fail "$1: $(tail "$1.out")"
    echo >> "$1.done"
  done &
  workers+=($!)
}
repeat pgbench postgres pgbench -n -c 2 -t 50
repeat fio fio --name=verify --filename="$M1/fio" --size=8M --rw=randwrite --bsrange=4k-256k --verify=crc32c --randrepeat=0
repeat git commit
repeat failover fail_over
for mount in "$M1" "$M2"; do
  repeat "shared-${mount##*/}" insert "$mount/shared.db"
  repeat "wal-${mount##*/}" insert "$M1/wal.db"
  repeat "count-${mount##*/}" count "$mount"
done

descriptors_before=$(descriptors) memory_before=$(memory) replaced=0 refused=0
for ((end = SECONDS + ${DURATION:-60}; SECONDS < end; )); do
  sleep 1 &
  if "$DFS" remount "$M1" > /dev/null; then replaced=$((replaced + 1)); else refused=$((refused + 1)); fi
  wait $!
done
touch stop
for worker in "${workers[@]}"; do wait "$worker" || fail "a program has failed"; done
"$DFS" remount "$M1"
say "$replaced remounts, $refused refused, $(rounds failover) failovers"
say "descriptors: $descriptors_before, now $(descriptors); KiB of memory: $memory_before, now $(memory)"
((replaced > 0 && refused <= $(rounds failover))) || fail "remounts were refused without a failover"
(($(descriptors) <= descriptors_before + 8 && $(memory) <= memory_before)) || fail "the process has grown"

for database in shared wal; do
  [ "$(sqlite3 "$M2/$database.db" 'PRAGMA integrity_check; SELECT count(DISTINCT n) FROM t' | xargs)" = "ok $(rounds $database)" ] ||
    fail "$database.db is wrong"
done
sort -n "$M2/counted" | cmp - <(seq 0 $(($(rounds count) - 1)))
git -C "$M2/git" fsck --no-progress
[ "$(git -C "$M2/git" rev-list --count HEAD)" = "$(rounds git)" ] || fail "commits are missing"
postgres pg_amcheck --install-missing --heapallindexed
[ "$(postgres psql -AtXc 'SELECT count(*) FROM pgbench_history')" = $((100 * $(rounds pgbench))) ] || fail "transactions are missing"
postgres pg_ctl stop -s -D "$M1/pg"
postgres pg_checksums -D "$M2/pg" > /dev/null
fsck_clean
