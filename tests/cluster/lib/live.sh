# shellcheck shell=bash
# The cluster and the databases of remount-under-load.sh and recover-under-load.sh. Source it after lib.sh.
postgres_bin=$(find /usr/lib/postgresql -maxdepth 2 -name bin | sort -V | tail -n 1) || true
hash sqlite3 fio git && [ -n "$postgres_bin" ] || skip "it needs sqlite3, fio, git and PostgreSQL"
up --stores 2 --mounts 2 --replicas 2
chmod 755 "$ROOT" "$ROOT/c"
cd "$ROOT" || exit

postgres() { PGHOST=$ROOT/pg PGDATABASE=postgres setpriv --reuid postgres --regid postgres --init-groups "$postgres_bin/$1" "${@:2}"; }
extra_cleanup() { touch "$ROOT/stop"; }
install -d -o postgres -m 700 pg "$M1/pg"
postgres initdb -D "$M1/pg" --data-checksums --auth=trust --no-sync > /dev/null
start_postgres() { postgres pg_ctl start -s -D "$M1/pg" -l pg/log -o "-k $ROOT/pg -c listen_addresses= -c shared_buffers=4MB"; }
start_postgres
postgres pgbench -q -i 2> /dev/null
sqlite3 "$M1/shared.db" 'CREATE TABLE t(n)'
sqlite3 "$M1/wal.db" 'PRAGMA journal_mode=WAL; CREATE TABLE t(n)' > /dev/null
git init -q "$M1/git"
echo 0 > "$M1/counter"

insert() { sqlite3 -cmd '.timeout 120000' "$1" 'PRAGMA synchronous=EXTRA; BEGIN IMMEDIATE; INSERT INTO t SELECT count(*) FROM t; COMMIT'; }
fail_over() { sleep 15 && restart_leader; }
rounds() { cat "$1"*.done | wc -l; }
note=/run/dfs/mounts/$(stat -c %d "$M1").json
worker() { jq .pid "$note"; }
descriptors() { find "/proc/${1:-$(worker)}/fd" | wc -l; } # [PID]
memory() { awk '/^RssAnon/ { print $2 }' "/proc/$(worker)/status"; }
