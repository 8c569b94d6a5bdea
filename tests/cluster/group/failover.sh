#!/bin/bash
# Three name servers. Locks, open files and unsynced writes survive a leader that is killed, hangs, is terminated or hands over.
# Commands find the leader from any address. Without a quorum calls wait, and status says why.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/group.sh"
up --nameservers 3 --stores 2 --mounts 2 --replicas 2
is_complete 3 || fail "dev up has returned early: $(members)"

survives() { # NAME COMMAND...: a program on mount1 holds its files while the command ends the leader's term
  local old holder d=$M1/$1 seen=$M2/$1
  say "$1"
  old=$(leader)
  python3 "$here/group/holder.py" "$d" "$ROOT/$1" & holder=$!
  until_true 20 test -e "$ROOT/$1.holds" || fail "the holder does not start"
  "${@:2}" "$old"
  timeout 30 mkdir "$seen.other" || fail "mount2 cannot go on"
  led_by_another "$old" || fail "$(members)"
  ends_with 0 "flock.*/$1/flocked" ask locks
  ! flock -n "$seen/flocked" true || fail "flock is granted twice"
  python3 "$here/group/holder.py" is-locked "$seen/ranged" || fail "a range is granted twice"
  touch "$ROOT/$1.go"
  wait $holder || fail "the holder has seen an error"
  [ "$(cat "$seen/unsynced")" = "before after" ] || fail "unsynced bytes are lost"
  timeout 10 flock "$seen/flocked" true || fail "the lock is not released"
  OLD=$old
}
hand_over() { ends_with 0 . ask group lead "$(a_follower)"; }
survives killed dev kill
dead=$(of "$OLD" address)
ends_with 1 warn ask health
ends_with 0 "$OLD .*unreachable" ask status
status_has "tolerates no further failure" && status_has NAMESERVER_DOWN || fail "$(ask status)"
ends_with 8 "$OLD" ask group lead "$OLD"
ends_with 4 "no name server" ask group lead name9
follower=$(of "$(a_follower)" address)
for list in "$follower" "$dead,$follower"; do
  ends_with 0 "store1" "$DFS" node ls --nameserver "$list"
  ends_with 0 "before after" "$DFS" cat "$list:/killed/unsynced"
done
dev start "$OLD"
await_complete 3

survives hung dev stop
within_ms 4000 ends_with 0 "$OLD .*unreachable" "$DFS" status --nameserver "$(of "$OLD" address),$(of "$(a_follower)" address)"
dev cont "$OLD"
await_complete 3
survives terminated terminate
dev start "$OLD"
await_complete 3
survives handed-over hand_over
ask status --json | python3 -c '
import json, sys
status = json.load(sys.stdin)
assert [n["id"] for n in status["nameservers"]] == ["name1", "name2", "name3"], status
assert [n["id"] for n in status["nameservers"] if n["leading"]] == [status["group"]["leader"]], status'
ends_with 0 "failures_tolerated 1" status_page -f "http://$(of "$(leader)" http)/metrics"

say "fsck goes on under the next leader, also after a store has timed out"
dev stop store1 # it waits for this one
ask fsck > "$ROOT/fsck" 2>&1 & checker=$!
sleep 9 & timed_out=$!
sleep 1
restart_leader
wait $timed_out
dev cont store1
wait $checker || fail "$(cat "$ROOT/fsck")"
await_complete 3

say "no quorum"
mapfile -t gone < <(followers)
dev kill "${gone[0]}"
dev stop "${gone[1]}"
mkdir "$M1/waited" && sync "$M1/waited" & waiter=$!
within_ms 5500 until_true 5 status_has NO_QUORUM
within_ms 5500 ends_with 2 critical ask health
ends_with 6 "quorum\|leader" ask node ls
! has_ended $waiter || fail "a change did not wait for a quorum"
dev cont "${gone[1]}"
wait $waiter || fail "the waiting call has failed"
[ -d "$M2/waited" ]
dev start "${gone[0]}"
await_healthy
fsck_clean
