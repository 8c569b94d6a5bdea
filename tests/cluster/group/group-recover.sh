#!/bin/bash
# `dfs group recover` refuses while there is a quorum. When three of five name servers are lost, it goes on with the newer of the two
# logs that are left; mounts continue, an old member cannot disturb it, and emptied ones join again.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/group.sh"
up --nameservers 5 --stores 2 --mounts 2 --replicas 2
is_complete 5 || fail "$(members)"
ends_with 0 . ask group lead name5
make_files "$M1/early" 50
dev kill name1
make_files "$M1/late" 50
until_true 20 group_has "name2 .*up to date" || fail "$(members)"
dev kill name3
ends_with 8 "nothing to recover" ask group recover --yes

say "the quorum is lost"
dev kill name4
dev kill name5
dev start name1
mkdir "$M2/waited" && sync "$M2/waited" & waiter=$!
ends_with 0 "plan: name2 becomes" "$DFS" group recover --nameserver "$(of name1 address)"
grep -q "still run: name1, name3, name4, name5" "$ROOT/said" || fail "$(cat "$ROOT/said")"
group_has "no leader" || fail "the plan has changed something: $(members)"
ends_with 0 "empty its data directory" ask group recover --yes
wait $waiter || fail "the waiting call has failed"
check_files "$M2/early" 50
check_files "$M2/late" 50

say "old members are running, but are no quorum"
dev start name3
make_files "$M1/new" 10
ends_with 0 "^1 name server, name2 leads" ask group ls

say "they join again"
for id in name1 name3; do
  dev kill $id
  rm -r "${ROOT:?}/c/$id"
  dev start $id
done
await_complete 3
dev kill name2
check_files "$M2/new" 10
ends_with 0 " 0 errors" ask fsck
