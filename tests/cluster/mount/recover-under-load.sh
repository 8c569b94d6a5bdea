#!/bin/bash
# A mount with `-o recover` is killed at random moments, also within remounts and recoveries, under databases, git, fio and contention
# with a second mount, while leaders are killed: nothing hangs, nothing synced is lost, no append is doubled, a clean file never fails,
# and all space comes back. KILLS (25) and SEED (1) choose the moments.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
export DFS_OPTION=recover=999${DFS_OPTION:+,$DFS_OPTION}
# shellcheck source=tests/cluster/lib/live.sh
. "$here/lib/live.sh"
head -c 3M /dev/urandom | tee "$M1/clean" > clean
sync "$M1"
exec 4< "$M1/clean"
rm "$M1/clean"

transact() {
  postgres pgbench -n -c 2 -t 10 && return
  postgres psql -Xc CHECKPOINT || postgres pg_ctl status -D "$M1/pg" || start_postgres # a call that was in progress has failed
  return 1
}
append() { # MOUNT
  local line=$BASHPID-$EPOCHREALTIME
  flock "$1/lock" dd of="$1/log" oflag=append conv=notrunc,fsync <<< "$line" && echo "$line" >> appended
}
commit() { # in a new repository, since git syncs neither its index nor its references
  local repository=$M1/git/$EPOCHREALTIME
  git init -q --template= "$repository" && git -C "$repository" -c user.name=t -c user.email=t@t commit -qm one --allow-empty &&
    find "$repository" -exec sync "$M1/git" {} + && echo "$repository" >> committed
}
verify() {
  fio --name=job --filename="$M1/fio" --size=4M --rw=randwrite --bsrange=4k-256k --verify=crc32c --randrepeat=0 --end_fsync=1 && return
  grep -E 'verify(:| failed)' fio.out >> wrong
  return 1
}
read_clean() { cmp clean /dev/fd/4 &>> wrong && sleep 0.1; }
workers=()
retry() { # NAME COMMAND...: until it succeeds after the end. NAME.done gets a line for each success
  while [ -d "$ROOT" ]; do
    [ ! -e stop ] || last=yes
    if "${@:2}" &> "$1.out"; then
      echo >> "$1.done"
      [ -z "${last:-}" ] || break
    else
      sleep 0.1
    fi
  done &
  workers+=($!)
}
retry pgbench transact
retry fio verify
retry git commit
retry clean read_clean
retry failover fail_over
for mount in "$M1" "$M2"; do
  retry "shared-${mount##*/}" insert "$mount/shared.db"
  retry "wal-${mount##*/}" insert "$M1/wal.db"
  retry "append-${mount##*/}" append "$mount"
done

is_replaced() { [ "$(worker)" != "$1" ]; }
pause() { sleep "$(($1 / 1000)).$(printf %03d $(($1 % 1000)))"; } # MILLISECONDS
supervisor=$(ps -o ppid= "$(worker)" | xargs)
descriptors_before=$(descriptors "$supervisor")
RANDOM=${SEED:-1}
for _ in $(seq "${KILLS:-25}"); do
  pause $((RANDOM % 5000))
  if ((RANDOM % 4 == 0)); then
    "$DFS" remount "$M1" &> /dev/null &
    pause $((RANDOM % 400))
  fi
  pid=$(worker)
  kill -9 "$pid"
  until_true 60 is_replaced "$pid" || fail "the mount does not come back"
done
touch stop
have_ended() { ! ps -p "${workers[*]}" > /dev/null; }
until_true 180 have_ended || fail "a program hangs or keeps failing: $(tail -n 4 ./*.out pg/log)"
say "$(wc -l ./*.done | xargs)"
[ ! -s wrong ] || fail "$(cat wrong)"
[ "$(descriptors "$supervisor")" = "$descriptors_before" ] || fail "the supervisor has grown"

for database in shared wal; do
  [ "$(sqlite3 "$M2/$database.db" "PRAGMA integrity_check; SELECT count(DISTINCT n) = count(*), count(*) >= $(rounds $database) FROM t" | xargs)" = "ok 1|1" ] ||
    fail "$database.db is wrong"
done
[ -z "$(sort "$M2/log" | uniq -d)" ] || fail "an append is doubled"
[ -z "$(comm -23 <(sort appended) <(sort "$M2/log"))" ] || fail "a synced append is lost"
while read -r repository; do git -C "${repository/#$M1/$M2}" show HEAD > /dev/null; done < committed
postgres psql -Xqc CHECKPOINT || until_true 120 transact
postgres pg_amcheck --install-missing --heapallindexed
[ "$(postgres psql -AtXc "SELECT count(*) >= 20 * $(rounds pgbench), sum(delta) = (SELECT sum(abalance) FROM pgbench_accounts) FROM pgbench_history")" = 't|t' ] ||
  fail "transactions are missing"
postgres pg_ctl stop -s -D "$M1/pg"
postgres pg_checksums -D "$M2/pg" > /dev/null

exec 4<&-
rm -r "${M2:?}"/*
has_no_pins() { ask status --json | jq -e '.counts.orphans == 0 and ([.sessions[].pins] | add) == 0' > /dev/null; }
until_true 60 has_no_pins || fail "removed files keep their space"
fsck_clean
