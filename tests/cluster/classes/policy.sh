#!/bin/bash
# dfs policy sets, shows, lists and removes policies, refuses bad input and what the stores cannot meet, and asks before it lowers
# redundancy. Only administrators change policies, which survive a failover and an export by dfs settings.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/policy.sh"
up --closed --stores 5 --classes hdd,ssd --hosts a,a,b,b,c --mounts 1 --replicas 2
admit_users
cd "$M1"
mkdir -p tree/db/logs/old tree/scratch tenant/inner
mkdir -m 700 private private/inner
fill tree/db/before 1

say "bad input"
ends_with 2 'or both' policy set tree
for count in 0 8 2x 300; do ends_with 2 'not a valid replica count' policy set tree --replicas $count; done
ends_with 2 'not a class' policy set tree --class tape
ends_with 2 'it is empty' policy set tree --class ''
ends_with 2 'not a valid duration' policy wait tree --timeout soon
for code in ssd 1+1 9+1 4+0 4+4 4+22; do ends_with 2 'not valid for --cold' policy set tree --cold $code; done
ends_with 2 'needs --cold' policy set tree --after 1d
ends_with 2 'not a valid round' policy apply tree --round 1
ends_with 4 'No such file' policy set none --class ssd
ends_with 4 'Not a directory' policy set tree/db/before --class ssd
ends_with 4 'no policy of its own' policy rm tree
ends_with 1 'needs 3 ssd stores' policy set tree --replicas 3 --class ssd
ends_with 1 'needs 6 stores' policy set tree --replicas 6
ends_with 0 'no policies' policy ls
equal "$(fields '.default, .effectiveReplicas' policy show tree)" "true 2"

say "set, show and ls"
ends_with 0 'survives  *the loss of 2 disks or 2 machines' "$DFS" policy set tree/db --replicas 3 --class hdd
grep -q 'up to 1.0 MiB .*dfs policy apply tree/db' "$ROOT/said" || fail "$(cat "$ROOT/said")"
ends_with 0 'policy needs 3 stores of class hdd, and this leaves 2' ask node drain store1
equal "$(fields '.replicas, .class, .unconvertedBytesMax' policy set tree/db/logs --replicas 2 --yes)" "2 hdd 0"
equal "$(fields '.replicas, .class' policy set tree/db/logs --class ssd)" "2 ssd"
equal "$(fields '.own, .source, .hostFailures, .bytesFree > 0' policy show tree/db/logs/old)" "false tree/db/logs 1 true"
ends_with 0 'set on  *tree/db$' "$DFS" policy show tree/db
ends_with 0 '^3  *hdd .* tree/db$' "$DFS" policy ls tree
equal "$(fields .path policy ls tree)" "tree/db tree/db/logs"
mkdir './-a b'
fill './-a b/f' 1
sync './-a b/f'
ends_with 0 "dfs policy apply './-a b'" "$DFS" policy set --replicas 3 -- '-a b'
rm -r './-a b'
ends_with 3 'No such file' policy set none private/inner --class ssd
echo new | tee tree/db/f > tree/db/logs/f
equal "$(placed tree/db/f) $(placed tree/db/logs/f)" "hdd,hdd,hdd ssd,ssd"

say "where"
ends_with 0 'policy: 3 replicas, class hdd' "$DFS" where tree/db/before
grep -q 'pool hdd/default .* hdd  MISPLACED' "$ROOT/said" || fail "$(cat "$ROOT/said")"
equal "$("$DFS" where tree/db/f --json | jq -c '[.policy.class, (.blocks[] | .pool.replicas, .misplaced)]')" '["hdd",3,false]'
ln -s tree/db link
ln -s /etc outside
ends_with 0 'link is a symbolic link' "$DFS" where link
ends_with 0 'link is a symbolic link' ask where /link
ends_with 0 'policy: 3 replicas' "$DFS" where link/
ends_with 0 ', 1 block$' "$DFS" where link/f
ends_with 4 'leaves the mount' "$DFS" where outside/passwd
snapshot create tenant s
ends_with 4 'only current files' "$DFS" where tenant/.snap/s/inner
snapshot rm tenant s
rm link outside
ends_with 0 'not affected' ask replicas 1

say "lowering redundancy"
ends_with 8 'lowers redundancy.*--yes' policy set tree/scratch --replicas 1
ends_with 1 'nothing is changed' answering n "$DFS" policy set tree/scratch --replicas 1
equal "$(policy_of tree/scratch)" "0 auto"
ends_with 0 'a lost disk loses files' answering y "$DFS" policy set tree/scratch --replicas 1
ends_with 8 'lowers redundancy' policy rm tree/db
ends_with 8 'lowers redundancy' policy set tree/db --replicas default
# The answer is about the policy that was shown, which is changed before it comes.
: > "$ROOT/asked"
# shellcheck disable=SC2094
{
  until_true 20 grep -q 'Go on?' "$ROOT/asked"
  policy set tenant --replicas 3
  echo y
} | SHELL=/bin/bash script -qec "$DFS policy set tenant --replicas 1" /dev/null > "$ROOT/asked" && fail "a stale answer counts"
grep -q 'changed its policy meanwhile' "$ROOT/asked" || fail "$(cat "$ROOT/asked")"
equal "$(policy_of tenant)" "3 auto"

say "the border"
echo scratch > tree/scratch/f
ends_with 1 'cross-device' ln tree/scratch/f tree/db/link
mv tree/scratch/f tree/db/moved
equal "$(placed tree/db/moved)" hdd,hdd,hdd

say "users"
for words in 'set tree --class ssd' 'rm tree/scratch' 'apply tree --yes'; do
  # shellcheck disable=SC2086
  ends_with 5 'only an administrator' user_dfs 1001 policy $words
done
ends_with 0 '2 replicas, class ssd' user_dfs 1001 policy show tree/db/logs/old
ends_with 5 denied user_dfs 1001 policy show private/inner
equal "$(user_dfs 1001 policy ls --json | jq -r '.entries[].path' | xargs)" "./tenant ./tree/db ./tree/db/logs ./tree/scratch"
ends_with 0 'all files meet' user_dfs 1001 policy wait tree/db/logs
chown 1002 .
ends_with 8 'lowers redundancy' user_dfs 1002 policy set tree/db/logs --replicas 1
ends_with 1 'on 11 hosts' user_dfs 1002 policy set tree --cold 8+3 --after 1d
user_dfs 1002 policy set tree/db/logs --replicas default > /dev/null
equal "$(policy_of tree/db/logs)" "0 ssd"
ends_with 0 '1 file .* converted' user_dfs 1002 policy apply tree --yes
chown 0 .

say "a restricted machine"
mount_restricted /tenant/inner
R=$ROOT/restricted
echo restricted > "$R/f"
ends_with 0 'above the root of this mount' "$DFS" policy show "$R"
equal "$(policy_of "$R")" "3 auto"
ends_with 5 'only an administrator' policy set "$R" --replicas 1 --yes
ends_with 5 'only an administrator' policy apply "$R" --yes
"$DFS" sync "$R"
policy wait "$R"
equal "$(placed tenant/inner/f)" hdd,hdd,hdd
"$DFS" umount "$R"

say "a failover, and settings"
restart_leader
mkdir -p copy/db/logs copy/scratch
policy set copy --replicas 3 --class hdd
"$DFS" settings tree > "$ROOT/settings.sh"
PATH=$ROOT:$PATH sh "$ROOT/settings.sh" copy > /dev/null
policy rm copy --yes
for top in tree copy; do
  equal "$(fields '.path, .replicas, .class' policy ls $top)" "$top/db 3 hdd $top/db/logs 0 ssd $top/scratch 1 auto"
done
equal "$(fields '.replicas, .class' policy rm copy/db/logs)" "3 hdd"
cd /
fsck_clean
