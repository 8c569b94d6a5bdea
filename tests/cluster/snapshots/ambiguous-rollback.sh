#!/bin/bash
# A rollback refuses a snapshot name whose meaning another user may have changed.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
up --stores 1 --mounts 1 --replicas 1
admit_users
cd "$M1"
ambiguous() { ends_with 8 'ambiguous.*--force' snapshot restore "$@"; }

for days in 7 0; do
  say "swapped directories, with $days days of history"
  T=team$days
  mkdir -m 777 $T
  "$DFS" keep $T --days $days > /dev/null
  user 1001 mkdir -p $T/a/sub
  user 1002 mkdir -p $T/b/sub
  for name in a b; do
    snapshot create $T/$name n
    snapshot create $T/$name/sub inner
  done
  user 1002 touch $T/b/work
  snapshot restore $T/b n
  user 1002 touch $T/b/{,sub/}work
  user 1001 sh -ec "cd $T; mv a x; mv b a"
  ambiguous $T/a n
  ambiguous $T/a/sub n
  ambiguous $T/a/sub inner
  equal "$(fields .removed snapshot restore $T/a n --force)" 2
done

say "a user's snapshot with the name of root's"
install -d -o 1001 -g 1001 home/ann home/ann/sub
echo real > home/ann/f
snapshot create home all
echo fake > home/ann/f
user_dfs 1001 snapshot create home/ann all
ambiguous home/ann all
ambiguous home/ann/sub all
user_dfs 1001 snapshot restore home/ann all
snapshot rm home/ann all
snapshot restore home/ann all
equal "$(cat home/ann/f)" real

say "a directory that only root could rename, and that the enclosing snapshot lacks"
user_dfs 1001 snapshot create home/ann all
mv home/ann home/anna
snapshot restore home/anna all

say "nested schedules"
snapshot schedule home --every 2s --keep 100
user_dfs 1001 snapshot schedule home/anna --every 2s --keep 100
in_both() { fields .name snapshot ls home | xargs -n 1 | sort | uniq -d | grep auto > "$ROOT/names"; }
until_true 60 in_both || fail "the schedules share no name"
snapshot restore home/anna "$(head -1 "$ROOT/names")"
