#!/bin/bash
# Under load a single name server grows to two and three, a member with a lost disk is replaced, and members are removed, the leader
# among them. Programs see no error, and the last member has everything.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/group.sh"
up --nameservers 1 --stores 2 --mounts 2 --replicas 2
make_files "$M1/early" 300
ends_with 8 . ask group remove name1 --yes
for ((n = 1; ; ++n)); do
  python3 "$here/load.py" "$M1/load$n" "$ROOT/journal$n" 2 > /dev/null
  [ ! -e "$ROOT/enough" ] || break
done & load=$!

say "growing"
up --nameservers 2
group_has "name2 .* standby" && status_has NO_FAILOVER || fail "$(ask status)"
up --nameservers 3
is_complete 3 || fail "$(members)"
ends_with 2 "can only add" "$DFS" dev up --root "$ROOT/c" --nameservers 2
ends_with 0 "the cluster is up to date" ask upgrade status
grep -q "name server name3" "$ROOT/said" && grep -q "store store2" "$ROOT/said" || fail "$(cat "$ROOT/said")"

say "the first member loses its disk, and is replaced"
id_of() { members | awk -v name="$1" '$1 == name { print $2 }'; }
old=$(id_of name1)
dev kill name1
rm -r "$ROOT/c/name1"
until_true 20 group_has "name1 .*unreachable" || fail "$(members)"
dev start name1
is_replaced() { is_complete 3 && [ "$(id_of name1)" != "$old" ]; }
until_true 60 is_replaced || fail "$(members)"
ends_with 0 name1 ask group lead name1
check_files "$M2/early" 300

say "removing"
dev kill name3
until_true 20 group_has "name3 .*unreachable" || fail "$(members)"
ends_with 8 name3 ask upgrade finalize --yes
dev start name3
await_complete 3
ends_with 0 "nothing was changed: repeat" ask group remove name1
is_complete 3 || fail "the plan has changed something: $(members)"
ends_with 0 name1 ask group remove name1 --yes
await_complete 2
ends_with 4 "no name server" ask group remove name1 --yes
knows_it() { grep -q NOT_A_MEMBER <<< "$(status_page "http://$(of name1 http)/status")"; }
until_true 20 knows_it || fail "the removed member does not say so"
ends_with 0 "2 name servers" ask group ls # although the removed one is listed first
terminate name1
ends_with 0 name2 ask group remove name2 --yes
terminate name2
await_complete 1

touch "$ROOT/enough"
wait $load || fail "a program has seen an error"
dev kill name3
dev start name3
check_files "$M2/early" 300
for journal in "$ROOT"/journal*; do
  ! grep -q synced "$journal" || python3 "$here/load.py" verify "$M2/load${journal##*journal}" "$journal" > /dev/null
done
await_healthy
fsck_clean
