#!/bin/bash
# An SQLite database in WAL mode is open on one mount at a time: the other gets a locking error or waits, and no commit is lost.
. "$(dirname "$0")/../lib.sh"
up --stores 1 --mounts 2 --replicas 1
python3 - "$M1/db" "$M2/db" <<'END'
import concurrent.futures, contextlib, sqlite3, sys

def connect(path, timeout=0):
    return contextlib.closing(sqlite3.connect(path, timeout=timeout, isolation_level=None))

def insert(db):
    try:
        return db.execute('INSERT INTO t VALUES(randomblob(300))').rowcount
    except sqlite3.OperationalError as error:
        assert 'lock' in str(error), error
        return 0

def visits(path):
    done = 0
    for _ in range(15):
        with connect(path, 60) as db:
            done += insert(db) + insert(db)
    return done

one, two = sys.argv[1:]
with connect(two) as second:
    with connect(one) as first:
        first.executescript('PRAGMA journal_mode=WAL; CREATE TABLE t(x); CREATE INDEX i ON t(x)')
        assert [insert(first), insert(second), insert(first)] == [1, 0, 1], 'both mounts have it open'
    assert insert(second) == 1, 'it stays locked after the first mount has closed it'
with concurrent.futures.ProcessPoolExecutor(4) as pool:
    counts = list(pool.map(visits, [one, two, one, two]))
assert all(counts), counts
for path in one, two:
    with connect(path) as db:
        assert db.execute('PRAGMA integrity_check').fetchone() == ('ok',)
        assert db.execute('SELECT count(*) FROM t').fetchone() == (3 + sum(counts),), 'commits are lost'
END
