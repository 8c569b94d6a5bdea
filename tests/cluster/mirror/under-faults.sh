#!/bin/bash
# While PostgreSQL and git write at the source, updates over sshd meet a fault at a seeded place of the stream: either side or its name
# server is killed, the link ends or stalls, the target is full. After each, the promoted copy equals one snapshot of the source, and
# both programs recover from it. DFS_SEED chooses other places.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/mirror.sh"
RANDOM=${DFS_SEED:-1}
bin=$(find /usr/lib/postgresql -maxdepth 2 -name bin 2> /dev/null | sort -V | tail -n 1) || true
[ -n "$bin" ] || skip "PostgreSQL is not installed"
extra_cleanup() { touch "$ROOT/stop"; stop_standby; }
up --stores 2 --mounts 1
standby_dev up --closed --stores 1
admit_users
chmod 755 "$ROOT/standby"
start_sshd
cd "$ROOT"
A=$M1/live B=$S/live
mkdir "$A"
authorize pull "$A"
DFS_SSH=$(ssh_with pull)
export DFS_SSH

pg() { setpriv --reuid postgres --regid postgres --init-groups env PGHOST="$ROOT/pg" PGDATABASE=postgres "$bin/$1" "${@:2}"; }
pg_start() { pg pg_ctl start -s -t 120 -D "$1" -o "-p $2" -l "$ROOT/pg/log$2" || fail "no start: $(tail "pg/log$2")"; }
install -d -o postgres -g postgres -m 700 pg "$A/pg"
pg initdb -D "$A/pg" --data-checksums --auth=trust --no-sync --wal-segsize=1 > /dev/null
printf '%s\n' "listen_addresses = ''" "unix_socket_directories = '$ROOT/pg'" 'shared_buffers = 1MB' >> "$A/pg/postgresql.conf"
pg_start "$A/pg" 5432
pg psql -qX -c 'CREATE TABLE accounts AS SELECT id, 0 AS balance FROM generate_series(0, 4999) id; CREATE TABLE ledger(id int)'
git init -q "$A/git"
step() {
  pg psql -qX -v ON_ERROR_STOP=1 -c CHECKPOINT \
    -c "BEGIN; UPDATE accounts SET balance = balance - 1 WHERE id = $((RANDOM % 5000)); INSERT INTO ledger VALUES(1); COMMIT"
  echo "$EPOCHREALTIME" >> "$A/git/$((RANDOM % 5))"
  git -C "$A/git" add .
  git -C "$A/git" -c user.name=n -c user.email=n@example.org commit -qm step
}
step
until [ -e stop ]; do step; sleep 0.5; done &
worker=$!
standby mirror add "$(url "$A")" "$B" --no-timer -q

recovers() { # DIRECTORY
  git -C "$1/git" fsck --strict --no-dangling
  rm "$1/pg/postmaster.pid"
  pg_start "$1/pg" 5433
  equal "$(pg psql -p 5433 -AtX -c 'SELECT (SELECT count(*) FROM ledger) + (SELECT sum(balance) FROM accounts)')" 0
  pg pg_ctl stop -s -D "$1/pg"
  pg pg_checksums --check -D "$1/pg" > /dev/null
}
is_a_snapshot() {
  local name copy
  copy=$(manifest "$B")
  for name in $(snapshots_of "$A" 'mirror-to-*'); do [ "$(manifest "$A/.snap/$name")" != "$copy" ] || return 0; done
  fail "the promoted copy equals no snapshot of the source"
}
syncs() { standby mirror sync "$B" -q; }
change() { # far more stream than sync_with passes before its fault, and than ssh buffers
  rm -rf "$A/old"
  [ ! -d "$A/new" ] || mv "$A/new" "$A/old"
  mkdir "$A/new"
  for n in 1 2 3 4; do fill "$A/new/$n" 3; done
}
sync_with() { sync_with_fault "$B" $((RANDOM * 127)) "$1" || echo "exit $?"; }
promote_and_return() {
  standby mirror promote "$B" --offline -q
  is_a_snapshot
  recovers "$B"
  standby mirror demote "$B" "$(url "$A")" --no-timer --yes -q > /dev/null
}
standby_name=$(jq -r '.nameservers[0].id' standby/cluster.json)

# shellcheck disable=SC2016
for fault in end flip 'kill -9 $PARENT' "$(killing_sender "$A")"; do
  say "$fault"
  change
  equal "$(sync_with "$fault" | grep -c exit)" 1
  promote_and_return
done
for fault in "$(restart "$ROOT/standby" "$standby_name")" "$(restart "$ROOT/standby" store1)" \
  "export DFS_KEYS=$DFS_KEYS; $(restart "$ROOT/c" "$(of_leader id)")"; do
  say "$fault"
  change
  sync_with "$fault"
  promote_and_return
done

say "a silent link is given up, and the update goes on later"
standby mirror add "$(url "$A")" "$B" --every 1s --no-timer -q
change
equal "$(sync_with stall | grep -c exit)" 1
is_behind() { [[ $(standby status "$S") == *MIRROR_BEHIND* ]]; }
until_true 30 is_behind || fail "status does not warn of the lag"
until_true 60 syncs || fail "no update after a stall"
standby mirror verify "$B" -q
! is_behind || fail "the warning stays"

say "a full target"
on_standby quota "$S" "$(($(on_standby fields .bytes du "$S") + MIB))"
fill "$A/too-much" 16
ends_with 1 'quota' standby mirror sync "$B"
standby mirror promote "$B" --offline -q
on_standby quota "$S" none
is_a_snapshot
recovers "$B"

touch stop
wait $worker || fail "a program at the source saw an error"
pg pg_ctl stop -s -D "$A/pg"
standby mirror demote "$B" "$(url "$A")" --no-timer --yes -q > /dev/null
same_trees "$A" "$B"
ends_with 0 ' 0 errors' standby fsck "$S"
