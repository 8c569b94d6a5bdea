#!/bin/bash
# Below an enforced retention rule, users keep no more than it says, by rules, snapshots or schedules, old or new.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
up --closed --stores 1 --mounts 1 --replicas 1
admit_users
W=$M1/work S=$M1/work/scratch
install -d -o 1501 -m 1777 "$W" "$S"
install -d -o 1502 "$S/bob" "$W/outside"
mount_restricted /work
rule() { fields '.days, .enforced' keep "$1"; }
trash_is_empty() { [ -z "$(fields .path trash ls "$S")" ]; }
has_snapshot() { [ -n "$(fields .name snapshot ls "$S/bob")" ]; }
remove_snapshots() { for name in $(fields .name snapshot ls "$S/bob"); do snapshot rm "$S/bob" "$name"; done; }

say "what was there before"
user_dfs 1502 keep "$S/bob" "$W/outside" --days 3650 --min-age 0s
user_dfs 1502 snapshot schedule "$S/bob" --every 1s --keep 1
until_true 60 has_snapshot
user 1502 sh -c "echo data > $S/bob/run; rm $S/bob/run"
! trash_is_empty || fail "nothing was kept"
ends_with 5 'only an administrator' user_dfs 1501 keep "$S" --days 0 --enforce
"$DFS" keep "$S" --days 0
ends_with 0 'still has 1 snapshot' "$DFS" keep "$S" --enforce
audited 'outcome ok: set a retention of 0 days.* s, enforced, on /work/scratch'
equal "$(rule "$S/bob")" '0 true'
until_true 60 trash_is_empty
ends_with 0 paused user_dfs 1502 snapshot schedule "$S/bob"
remove_snapshots

say "refusals"
ends_with 5 'enforced rule' user_dfs 1502 keep "$S/bob" --days 1
for option in --days=1 --inherit --no-enforce; do
  ends_with 5 'only an administrator' user_dfs 1501 keep "$S" "$option"
  DFS_KEYS=$ROOT/restricted.keys ends_with 5 'only an administrator' "$DFS" keep "$ROOT/restricted/scratch" "$option"
done
ends_with 1 'a directory above' "$DFS" keep "$S/bob" --no-enforce
ends_with 5 enforced user_dfs 1502 snapshot create "$ROOT/restricted/scratch/bob" mine
ends_with 5 enforced user_dfs 1502 snapshot schedule "$S/bob" --every 1h --keep 1
ends_with 5 enforced user_dfs 1501 snapshot create "$W" above
umount "$ROOT/restricted"

say "moves"
user 1502 mv "$W/outside" "$S"
equal "$(rule "$S/outside")" '0 true'
user 1502 mv "$S/outside" "$W"
equal "$(rule "$W/outside")" '3650 false'
! has_snapshot || fail "the schedule still runs"
status_lacks 'scheduled snapshot' || fail "$(ask status)"

say "an exception, restored and exported"
install -d -o 1502 "$S/results" "$S/results/short"
"$DFS" keep "$S/results" --days 30 --enforce
snapshot create "$S" all
rm -r "$S/results"
ends_with 0 'enforced retention (30 days) is restored' "$DFS" snapshot restore "$S" all
snapshot rm "$S" all
user_dfs 1502 keep "$S/results/short" --days 2
ends_with 5 'enforced rule' user_dfs 1502 keep "$S/results/short" --min-age 0s
settings=$("$DFS" settings "$S")
equal "$(grep -c '^dfs ' <<< "$settings") $(grep -c -e --enforce <<< "$settings")" '3 2'
cp -r "$S" "$M1/copy"
PATH=$ROOT:$PATH sh -s "$M1/copy" <<< "$settings"
equal "$("$DFS" settings "$M1/copy")" "$settings"

say "after a failover and a restore of the metadata"
restart_leader
reload_metadata
equal "$("$DFS" settings "$S")" "$settings"
"$DFS" keep "$S" --no-enforce
equal "$(rule "$S") $(rule "$S/bob")" '0 false 3650 false'
until_true 60 has_snapshot

say "the minimum age outlasts a retention of 0"
"$DFS" keep "$W" --days 0 --min-age 5m
equal "$(fields .minAgeSec keep "$W" --days 3)" 300
