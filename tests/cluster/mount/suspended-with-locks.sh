#!/bin/bash
# A mount is suspended while its programs hold locks. SQLite's stale journal undoes no commit of another mount, and locks that have
# nothing to do with a saved file do not keep it from being committed.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 2 --replicas 2
extra_cleanup() { dev cont mount1; }
python3 - "$M1" "$M2" "$(member mounts pid)" << 'END'
import fcntl, os, signal, sqlite3, sys
here, there, pid = sys.argv[1], sys.argv[2], int(sys.argv[3])

def connect(mount, name):
    return sqlite3.connect(f'{mount}/{name}', timeout=60, isolation_level=None)

stale = {}
for mode in 'delete', 'truncate', 'persist':
    for step, begin in enumerate(('begin; select * from t', 'begin immediate; select * from t', 'begin; insert into t values(3)')):
        db = stale[f'{mode}{step}'] = connect(here, f'{mode}{step}')
        db.executescript(f'pragma journal_mode={mode}; create table t(n); insert into t values(1); {begin}')
shared = open(f'{here}/lock', 'w')
fcntl.flock(shared, fcntl.LOCK_SH)
with open(f'{here}/thesis', 'w') as thesis:
    thesis.write('saved')
os.kill(pid, signal.SIGSTOP)
for name in stale:
    connect(there, name).execute('insert into t values(2)')
fcntl.flock(open(f'{there}/lock'), fcntl.LOCK_SH)
os.kill(pid, signal.SIGCONT)

for name, db in stale.items():
    try:
        db.execute('insert into t values(4)')
        db.execute('commit')
        sys.exit(f'{name}: a commit without its lock')
    except sqlite3.OperationalError:
        db.close()
    for mount in there, here:
        rows = connect(mount, name).execute('select * from t').fetchall()
        assert rows == [(1,), (2,)], (name, rows)
assert open(f'{here}/thesis').read() == open(f'{there}/thesis').read() == 'saved'
END
