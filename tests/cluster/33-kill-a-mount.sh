#!/bin/bash
# A mount that is killed loses nothing that was fsynced and holds nobody up: its guard says that it has died. Its dead mount point is
# cleaned up by the next start.
. "$(dirname "$0")/lib.sh"
DFS_KEEP_GRACE=1s up --stores 3 --mounts 2 --replicas 2
python3 "$here/load.py" "$M1/a" "$ROOT/j1" 60 1 2> /dev/null & load=$!
await_load "$ROOT/j1"
sleep 4
dev kill mount1
wait $load && fail "the load went on without its mount"
say "the other mount writes the same files"
start=$SECONDS
for f in "$M2"/a/s1-*; do echo x >> "$f"; done
[ $((SECONDS - start)) -le 6 ] || fail "waited $((SECONDS - start)) s for a dead client's files"
dev start mount1
for f in "$M1"/a/s1-*; do tail -c 2 "$f" | grep -q x || fail "an append of the other mount is not seen"; done
for f in "$M2"/a/s1-*; do truncate -s -2 "$f"; done
python3 "$here/load.py" verify "$M1/a" "$ROOT/j1"

say "a file that was synced is found by its last name"
mkdir -p "$M2/logs"
echo text > "$M2/logs/log"
"$DFS" umount "$M2"
dev start mount2
python3 - "$M1/logs" "$(member mounts pid)" <<'P'
import os, signal, sys
logs, pid = sys.argv[1], int(sys.argv[2])
fd = os.open(f'{logs}/log', os.O_WRONLY | os.O_APPEND)
os.write(fd, b'more\n')
os.fsync(fd)
os.close(fd)
os.rename(f'{logs}/log', f'{logs}/log.1')
os.rename(f'{logs}/log.1', f'{logs}/log.2')
os.kill(pid, signal.SIGKILL)
P
[ "$(ls "$M2/logs")" = log.2 ] || fail "there is $(ls "$M2/logs")"
DFS_OPTION=${DFS_OPTION:+$DFS_OPTION,}mem=1G dev start mount1 # with less it would publish the next file early

say "what a dead client has written and never named takes no room"
used() { du -sm "$ROOT"/c/store?/segments | awk '{ sum += $1 } END { print sum }'; }
before=$(used)
dd if=/dev/urandom of="$M1/lost" bs=4M count=10 status=none # few writes, so that the periodic commit does not come first
dev kill mount1
[ "$(used)" -gt $((before + 60)) ] || fail "it was not written"
: > "$M2/lost" # the session has ended when this is done
rm "$M2/lost"
freed() { [ "$(used)" -lt $((before + 20)) ]; }
until_true 30 freed || fail "$before MiB were used before, now $(used)"
fsck_clean

say "programs get an error though a thread of the killed mount stays"
# As one does that waits for a page in the kernel: somebody else holds the connection too.
timeout -k 1 20 python3 - "$M2" "$(pid_of_mount "$M2")" <<'P' || fail "they wait for ever"
import ctypes, errno, os, signal, sys
mount, pid = sys.argv[1], int(sys.argv[2])
PIDFD_GETFD = 438
connection = next(int(fd) for fd in os.listdir(f'/proc/{pid}/fd') if os.readlink(f'/proc/{pid}/fd/{fd}') == '/dev/fuse')
held = ctypes.CDLL(None, use_errno=True).syscall(PIDFD_GETFD, os.pidfd_open(pid), connection, 0)
assert held >= 0, os.strerror(ctypes.get_errno())
os.kill(pid, signal.SIGKILL)
try:
    os.stat(f'{mount}/a')
    raise SystemExit('it still answers')
except OSError as e:
    assert e.errno in (errno.ENOTCONN, errno.ECONNABORTED, errno.EIO), e
P

say "each time a new mount takes the place of a killed one, and they count as one trouble"
dev start mount1
for i in {1..10}; do
  kill -9 "$(member mounts pid)"
  dev start mount1
  ls "$M1" > /dev/null || fail "the new mount does not answer, round $i"
done
sleep 12 # then they are silent
"$DFS" health --root "$ROOT/c" > "$ROOT/health" || true
[ "$(grep -c unreachable "$ROOT/health")" -le 1 ] || fail "$(cat "$ROOT/health")"
