#!/bin/bash
# A disk that answers EDQUOT for a while, as under a user's quota, even where bytes lie already: the store, and then the name server, stay
# in service, and what was written before and after is there.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 1 --replicas 2
echo before > "$M1/f"
sync "$M1/f"
process() { # KIND ID
  python3 -c 'import json, sys; print([m["pid"] for m in json.load(open(sys.argv[1]))[sys.argv[2]] if m["id"] == sys.argv[3]][0])' \
    "$ROOT/c/cluster.json" "$@"
}
has_stopped() { # /proc does not tell a stop by a signal from one at a system call
  local thread
  for thread in "/proc/$pid"/task/*; do grep -q "^${thread##*/} .*stopped by SIGSTOP" "$ROOT/trace" || return 1; done
}
for who in "stores store2" "nameservers name1"; do
  read -r kind id <<< "$who"
  say "$id"
  pid=$(process "$kind" "$id")
  strace -qq -f -p "$pid" -e trace=pwrite64,pwritev -e inject=pwrite64,pwritev:error=EDQUOT -o "$ROOT/trace" &
  tracer=$!
  until_true 20 eval "! grep -q '^TracerPid:.0$' /proc/$pid/task/*/status" || fail "strace does not attach"
  timeout 4 sh -c "head -c 6000000 /dev/zero > '$M1/refused'; touch '$M1/more'" 2> /dev/null || true
  until_true 20 grep -q INJECTED "$ROOT/trace" || fail "nothing was refused"
  sleep 1 # retries fail too
  # If strace detached in the middle of an injection, that call would return ENOSYS, which means a broken disk.
  kill -STOP "$pid" || fail "$id has ended"
  until_true 20 has_stopped || fail "$id does not stop"
  kill -INT $tracer
  wait $tracer || true
  kill -CONT "$pid"
  writes() { timeout 10 sh -c "echo after > '$M1/$id' && sync '$M1/$id'" 2> /dev/null; }
  until_true 20 writes || fail "nothing can be written after the quota of $id"
done
[ "$(cat "$M1/f" "$M1/store2" "$M1/name1")" = $'before\nafter\nafter' ] || { head "$M1/f" "$M1/store2" "$M1/name1"; fail "a file is lost"; }
until_true 60 healthy || { "$DFS" status --root "$ROOT/c"; fail "not healthy"; }
