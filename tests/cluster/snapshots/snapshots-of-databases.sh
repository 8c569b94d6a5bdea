#!/bin/bash
# Snapshots taken under SQLite, PostgreSQL and git on two mounts recover cleanly, with all that was committed before. Their checksums stay
# the same across a failover, the healing of a lost store, and a restart.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/group.sh"
DFS_REPLACE_AFTER=5 up --nameservers 3 --stores 3 --mounts 2 --replicas 2
admit_users
cd "$ROOT"
mkdir "$M1/live"

bin=$(find /usr/lib/postgresql -maxdepth 2 -name bin 2> /dev/null | sort -V | tail -n 1) || true
[ -n "$bin" ] || skip_part "PostgreSQL is not installed"
pg() { setpriv --reuid postgres --regid postgres --init-groups env PGHOST="$ROOT/pg" PGDATABASE=postgres "$bin/$1" "${@:2}"; }
pg_start() { pg pg_ctl start -s -t 120 -D "$1" -l "$ROOT/pg/log" || fail "no start: $(tail pg/log)"; }
extra_cleanup() { touch "$ROOT/stop"; }

# Each transaction takes one from a balance and adds a row to the ledger.
schema="CREATE TABLE accounts AS WITH RECURSIVE n(id) AS (SELECT 0 UNION ALL SELECT id + 1 FROM n WHERE id < 4999) SELECT id, 0 AS balance FROM n;
  CREATE UNIQUE INDEX by_id ON accounts(id); CREATE TABLE ledger(id INTEGER);"
transfer() { echo "BEGIN; UPDATE accounts SET balance = balance - 1 WHERE id = $((RANDOM % 5000)); INSERT INTO ledger VALUES(1); COMMIT;"; }
audit='SELECT n FROM (SELECT count(*) AS n FROM ledger) AS l WHERE n + (SELECT sum(balance) FROM accounts) = 0'
step_sqlite() { sqlite3 -cmd '.timeout 60000' "$1" "$(transfer)"; }
step_postgres() { pg psql -qX -v ON_ERROR_STOP=1 -c "$(transfer)" -c CHECKPOINT -c "$(transfer)"; }
step_git() {
  echo "$EPOCHREALTIME" >> "$1/$((RANDOM % 5))"
  git -C "$1" add .
  git -C "$1" -c user.name=n -c user.email=n@example.org commit -qm step
}
workers=()
work() { # NAME COMMAND...: repeats it, and adds a line to steps/NAME each time
  touch "steps/$1"
  until [ -e stop ]; do
    "${@:2}"
    echo >> "steps/$1"
    [ ! -e slow ] || sleep 1
  done &
  workers+=($!)
}
all_advanced() { # SINCE
  local file
  for file in steps/*; do [ "$(wc -l < "$file")" -gt $(($(wc -l < "$1/${file#*/}") + 1)) ] || return 1; done
}
sums=()
take() { # NUMBER
  cp -rT steps mark
  until_true 60 all_advanced mark || fail "a program is stuck: $(wc -l steps/*)"
  cp -r steps "before$1"
  snapshot create "$M1/live" "s$1"
  touch slow # leaves the processors to the reader
  sums[$1]=$(checksum "$M2/live/.snap/s$1")
  rm slow
}
unchanged() { for n in "${!sums[@]}"; do equal "$(checksum "$1/live/.snap/s$n")" "${sums[n]}"; done; } # MOUNT
has_steps() { [ "${2:--1}" -ge "$(wc -l < "$1")" ] || fail "$1: inconsistent, or only '$2' commits"; }
recovers() { # NUMBER
  local copy=$M2/copy$1 db
  snapshot restore "$M2/live" "s$1" --to "$copy"
  for db in journal wal; do
    equal "$(sqlite3 "$copy/$db" 'PRAGMA integrity_check')" ok
    has_steps "before$1/$db" "$(sqlite3 "$copy/$db" "$audit")"
  done
  git -C "$copy/git" fsck --strict --no-dangling
  has_steps "before$1/git" "$(git -C "$copy/git" rev-list --count HEAD)"
  [ -n "$bin" ] || return 0
  rm "$copy/pg/postmaster.pid"
  pg_start "$copy/pg"
  has_steps "before$1/postgres" "$(pg psql -AtX -c "$audit")"
  pg pg_amcheck --install-missing --heapallindexed
  pg pg_ctl stop -s -D "$copy/pg"
  pg pg_checksums --check -D "$copy/pg" > /dev/null
}

mkdir steps
if [ -n "$bin" ]; then
  install -d -o postgres -g postgres -m 700 pg "$M1/live/pg"
  pg initdb -D "$M1/live/pg" --data-checksums --auth=trust --no-sync --wal-segsize=1 > /dev/null
  printf '%s\n' "listen_addresses = ''" "unix_socket_directories = '$ROOT/pg'" 'shared_buffers = 1MB' >> "$M1/live/pg/postgresql.conf"
  pg_start "$M1/live/pg"
  pg psql -qX -c "$schema"
  work postgres step_postgres
fi
sqlite3 "$M1/live/journal" "$schema"
sqlite3 "$M2/live/wal" "PRAGMA journal_mode=WAL; $schema" > /dev/null
git init -q "$M2/live/git"
work journal step_sqlite "$M1/live/journal"
work journal step_sqlite "$M2/live/journal"
work wal step_sqlite "$M2/live/wal"
work git step_git "$M2/live/git"

say "snapshots under load: before a failover, after it, and after the loss of a store"
take 1
old=$(leader)
dev kill "$old"
until_true 30 led_by_another "$old" || fail "no failover"
take 2
dev start "$old"
dev kill store2
rm -rf "$ROOT/c/store2"
take 3
touch stop
for pid in "${workers[@]}"; do wait "$pid" || fail "a program saw an error"; done
[ -z "$bin" ] || pg pg_ctl stop -s -D "$M1/live/pg"

say "each recovers"
for n in 1 2 3; do recovers $n; done
rm -rf "$M2"/copy? "$M2"/live/*
"$DFS" trash purge "$M2" --yes > /dev/null

say "healing, and a restart"
until_true 120 status_has 'dfs node remove store2' || fail "not all was copied"
unchanged "$M1"
dev start store2 --new
await_healthy
dev down > /dev/null
up
await_healthy
fsck_clean
dev kill store1
unchanged "$M2"
