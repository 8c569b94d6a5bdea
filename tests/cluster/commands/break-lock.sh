#!/bin/bash
# `dfs locks --break` passes a lock on. Its former holder cannot write, also after a failover and a remount, and others are unharmed.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
up --closed --stores 1 --mounts 2 --replicas 1
admit_users
install -d -m 1777 "$M1/work" "$ROOT/steps"
mount_restricted /work
cat > "$ROOT/holder.py" <<'T'
import errno, fcntl, mmap, os, sys, time
call, path, steps = sys.argv[1:]
lock = getattr(fcntl, call)
fd = os.open(path, os.O_RDWR)
for _ in range(20):  # earns a delegation
    lock(fd, fcntl.LOCK_UN)
    lock(fd, fcntl.LOCK_EX)
pages = mmap.mmap(fd, 0)
pages[:5] = b"dirty"
print("locked", flush=True)
while os.path.isdir(steps) and not os.path.exists(steps + "/go"):
    time.sleep(0.1)
def outcome(action):
    try:
        action()
        return "ok"
    except OSError as e:
        return errno.errorcode[e.errno]
if os.fork() == 0:
    pages[:5] = b"stale"  # or SIGBUS
    outcome(pages.flush)
    os._exit(0)
os.wait()
print("then", outcome(lambda: os.pwrite(fd, b"later", 0)), outcome(lambda: os.ftruncate(fd, 5)), flush=True)
T
ulimit -c 0
hold() { # UID CALL FILE
  echo clean > "$3"
  chmod 666 "$3"
  user "$1" /usr/bin/python3 "$ROOT/holder.py" "$2" "$3" "$ROOT/steps" > "$ROOT/${3##*/}.out" &
  until_true 60 grep -qs locked "$ROOT/${3##*/}.out" || fail "$3 is not locked"
}
listed() { ask locks --json | jq -e "any(.locks[]; $1)" > /dev/null; }
held() { ask locks --json | jq -r '.locks[].path' | sort | paste -sd ' '; }
breaks() { until_true 120 "$DFS" locks --break "$M2/work/$1" --yes || fail "$1 stays locked"; }
hold 1501 lockf "$M1/work/db"
hold 1502 lockf "$M1/work/other"
hold 1501 flock "$ROOT/restricted/job"

say "refusals"
ends_with 2 'path of a file' "$DFS" locks --break "$M1/work" --yes
ends_with 2 'path of a file' ask locks --break --yes
ends_with 0 'yes' ask locks --break /work/db
ends_with 1 'nothing is changed' answering n "$DFS" locks --break /work/db --root "$ROOT/c"
ends_with 4 'holds no lock' ask locks --break /work/db --pid 1 --yes
ends_with 5 denied as_uid 1502 "$ROOT/dfs" locks --break /work/db --yes --nameserver "$(of_leader address)"
ends_with 5 denied env DFS_KEYS="$ROOT/restricted.keys" "$DFS" locks --break "$ROOT/restricted/job" --yes
equal "$(held)" "/work/db /work/job /work/other"

say "breaking"
user 1502 flock "$M2/work/job" cat "$M2/work/job" > "$ROOT/waiter.out" &
waiter=$!
until_true 60 listed .waiting || fail "nobody waits"
breaks job
wait "$waiter"
equal "$(cat "$ROOT/waiter.out")" dirty
breaks db
ends_with 0 'is not locked' ask locks --break /work/db --yes
grep -aqE 'audit: .* uid 0, outcome (ok|timedOut): break the lock of process [0-9]+ of uid 1501 at .* on /work/db' "$ROOT"/c/log/* ||
  fail "no audit line"
grep -aq 'break the lock .* at restricted on /work/job' "$ROOT"/c/log/* || fail "the audit line does not name the holder's key"
for file in db job; do echo fresh | dd of="$M2/work/$file" conv=notrunc,fsync status=none; done
equal "$(cat "$M1/work/db")" fresh # its former holder can now reach this page

restart_leader
until_true 60 listed '.path == "/work/other"' || fail "after a failover: $(ask locks)"
until_true 60 "$DFS" remount "$M1" || fail "no remount"
equal "$(held)" /work/other
touch "$ROOT/steps/go"
for file in db job other; do until_true 60 grep -q '^then' "$ROOT/$file.out" || fail "the holder of $file hangs"; done
equal "$(tail -qn1 "$ROOT"/{db,job,other}.out | paste -sd ' ')" "then EIO EIO then EIO EIO then ok ok"
for mount in "$M1" "$M2"; do equal "$(cat "$mount"/work/{db,job,other} | paste -sd ' ')" "fresh fresh later"; done
