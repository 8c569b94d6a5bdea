#!/bin/bash
# Where the cluster's sockets are root's alone, the mount runs the verbs of the past for users, with their rights and no more.
. "$(dirname "$0")/../lib.sh"
chmod 755 "$ROOT"
umask 022
cd "$ROOT"
cp "$DFS" dfs
as() { setpriv --reuid "$1" --regid "$1" --clear-groups "${@:2}"; }
owner() { as 65534 ./dfs "$@"; }
embed() { mkdir -p "$1" && (umask 077 && "$DFS_MOUNT" "$ROOT/$1" --data "$ROOT/data" --log-file "$ROOT/mounts.log" "${@:2}") > /dev/null; }
socket_of() { echo "/run/dfs/mounts/$(stat -c %d "$1").sock"; }
raw() { # SOCKET FIELD...: what `dfs` would not send
  as 65534 python3 -c '
import os, socket, sys
s = socket.socket(socket.AF_UNIX)
s.connect(sys.argv[1])
pipes = socket.recv_fds(s, 1, 2)[1]
try:
    s.sendall("".join(f + "\0" for f in sys.argv[2:]).encode())
    s.shutdown(socket.SHUT_WR)
except BrokenPipeError:
    pass
print(*(os.fdopen(p).read() for p in pipes))
sys.exit(s.recv(1)[0])' "$@"
}
CAT=2 PURGE=6
errand() { raw "$(socket_of "$1")" "errand 1" "$2" 18 "" 0 0 0 0 0 "" 0 0 0 0 0 0 1 0 0 0 0 0 1 "$3" "$3"; } # MOUNT VERB PATH

restores() {
  local home=$1/home before
  install -d -m 750 -o 65534 -g 65534 "$home"
  ends_with 0 "30 days" owner keep "$home" --days 30 --min-age 0s
  as 65534 sh -c "echo one > $home/f"
  ./dfs sync "$1" > /dev/null
  before=$(date +@%s.%N)
  rm "$home/f"
  ends_with 0 home/f owner trash ls "$home"
  ends_with 0 deleted owner log "$home/f"
  ends_with 0 '^one$' owner cat "$home/f" --at "$before"
  ends_with 0 '^one$' setpriv --reuid 7 --regid 7 --groups 65534 ./dfs cat "$home/f" --at "$before"
  ends_with 5 denied as 7 ./dfs cat "$home/f" --at "$before"
  ends_with 5 denied as 7 ./dfs trash restore "$home/f"
  ends_with 5 denied as 7 ./dfs keep "$home" --days 0
  owner trash restore "$home/f"
  owner restore "$home/f" --at "$before" --to "$home/old"
  [ "$(cat "$home/f" "$home/old" | xargs) $(stat -c %u:%g "$home/f")" = "one one 65534:65534" ] || fail "not as it was"
  ends_with 0 purged owner trash purge "$home" --yes
  ends_with 5 "needs root${CLOSED:+\\|Use sudo}" owner rm "$home/f"
  ends_with 5 "needs root${CLOSED:+\\|Use sudo}" owner status "$home"
}

say "a dev cluster"
up --stores 1 --mounts 1 --replicas 1
restores "$M1"
mounts=1
[ -z "${DFS_WATCHED:-}" ] || mounts=2
until_true 5 status_has "^clients  $mounts$" || fail "sessions are left"
say "an embedded cluster"
embed m
CLOSED='' restores m

say "no more than the mount gives"
echo outside > m/outside
embed above/sub -o ro,subdir=/home
ends_with 0 '^one$' errand above/sub $CAT /f
ends_with 4 "No such" errand above/sub $CAT /../outside
ends_with 5 read-only errand above/sub $PURGE /
chmod 700 above
ends_with 5 denied errand above/sub $CAT /f
chmod 755 above
mv m/home m/moved
mkdir m/home bound
ends_with 5 "was moved" owner ls above/sub
./dfs umount above/sub
mount --bind m/moved bound
ends_with 0 '^one$' owner cat bound/f
umount -i bound

say "garbage"
socket=$(socket_of m)
ends_with 2 understand raw "$socket"
ends_with 2 understand raw "$socket" "errand 1" 0 x
ends_with 2 understand errand m 99 /

say "deputies end with their users"
pattern="dfs --deputy $(stat -c %d m) "
deputies() { [ "$(pgrep -cf -- "$pattern")" = "$1" ]; }
truncate -s 100M m/big
owner cat m/big | head -c 1 > /dev/null || true
until_true 20 deputies 0 || fail "a deputy is left"

say "deputies wait for requests without root; some busy users leave room for the next"
for uid in 11 12 13 14; do
  as $uid python3 -c '
import os, socket, sys, time
held = [socket.socket(socket.AF_UNIX) for _ in range(8)]
for s in held:
    s.connect(sys.argv[1])
while not os.path.exists("enough"):
    time.sleep(0.1)' "$socket" &
done
until_true 9 deputies 32 || fail "they have not begun"
pid=$(pgrep -of -- "$pattern") # the newest may be a connector before its exec
until_true 9 grep -q '^CapPrm:.0*$' "/proc/$pid/status" || fail "a deputy keeps capabilities"
! grep '^[UG]id:.*\<0\>' "/proc/$pid/status" || fail "a deputy can become root again"
! as "$(awk '/^Uid/ {print $3}' "/proc/$pid/status")" kill -0 "$pid" 2> /dev/null || fail "its user could stop it"
ends_with 0 outside as 7 ./dfs ls m
touch enough
until_true 20 deputies 0 || fail "a deputy is left"

say "users who do not read hold up neither others nor unmounting"
for _ in $(seq 8); do owner cat m/big 2> /dev/null | { until_true 90 test ! -e dfs; } & done
until_true 20 deputies 8 || fail "they have not begun"
ends_with 6 "too many" owner ls m
ends_with 0 outside as 7 ./dfs ls m
timeout 10 ./dfs umount m
until_true 20 deputies 0 || fail "deputies outlive the mount"
rm dfs
