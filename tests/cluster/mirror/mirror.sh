#!/bin/bash
# A mirror between two secure clusters, over sshd: exact copies, small updates, its own retention, a damaged stream, a planned switch and
# the way back, and diverged changes.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/mirror.sh"
up --stores 2 --mounts 1
standby_dev up --closed --stores 1
admit_users
start_sshd
A=$M1/home B=$S/home
authorize pull "$A"
authorize back "$B" "$ROOT/standby.keys"
DFS_SSH=$(ssh_with pull)
export DFS_SSH
pull() { standby mirror sync "$B" --json | jq -r '.entries[0].receivedBytes'; }
primary() { DFS_SSH=$(ssh_with back) "$DFS" mirror "$@"; }
python3 "$here/../compat/tree.py" make "$A"
mkdir -p "$A/deep/er" "$M1/private"
fill "$A/deep/er/large" 8
truncate -s 1T "$A/deep/thin"
echo end | dd of="$A/deep/thin" bs=1M seek=9 conv=notrunc status=none
setfacl -m u:1234:r-x -m d:g:77:rwx "$A/deep"

say "mistakes leave nothing behind"
ends_with 2 'not a valid source' standby mirror add "host:$A" "$B"
ends_with 5 'serves only' standby mirror add "$(url "$M1/private")" "$B"
DFS_SSH=$(ssh_with host) ends_with 6 'Permission denied' standby mirror add "$(url "$A")" "$B"
[ ! -e "$B" ] || fail "a refused mirror has left its directory"

say "the first copy"
standby mirror add "$(url "$A")" "$B" --keep 3 --no-timer
equal "$(du -k "$B/deep/thin" | cut -f1)" 4
rm "$A/deep/thin"
pull > /dev/null
same_trees "$A" "$B"
standby mirror verify "$B"
ends_with 1 'Read-only' touch "$B/new"
ends_with 1 'Read-only' dd if=/dev/zero of="$B/deep/er/large" count=1 conv=notrunc
ends_with 1 'busy' mv "$B" "$S/elsewhere"
ends_with 0 'mirror  */home: lag' standby status "$S"
DFS_KEYS=$ROOT/standby.keys ends_with 5 '' user_dfs 1000 mirror promote "$B" --offline
ends_with 5 'serves only' standby mirror add "$(url "$A/typo")" "$B"
equal "$(mirror_field "$B" source)" "$(url "$A")"
if [ -n "$CLOSED" ]; then
  mount_restricted /private
  ends_with 5 'administrator' "$DFS" mirror demote "$ROOT/restricted"
fi

say "updates send only the change, and the target keeps its own copies"
mv "$A/deep" "$A/shifted"
[ "$(pull)" -lt 65536 ] || fail "a rename sends too much"
before=$(manifest "$A") kept=$(mirror_field "$B" snapshot)
head -c 4096 /dev/urandom | dd of="$A/shifted/er/large" bs=4096 seek=300 conv=notrunc status=none
[ "$(pull)" -lt 65536 ] || fail "an overwrite sends too much"
same_trees "$A" "$B"
equal "$(manifest "$B/.snap/$kept")" "$before"
equal "$(snapshots_of "$B" 'mirror-*' | wc -l)" 3
equal "$(snapshots_of "$A" 'mirror-*' | wc -l)" 1
kept=$(mirror_field "$B" snapshot)
standby mirror sync "$B" --due
equal "$(mirror_field "$B" snapshot)" "$kept"

say "a damaged stream is refused, and the copy stays"
before=$(manifest "$B")
rm "$A/blocks"
fill "$A/fresh" 2
ends_with 8 'malformed' sync_with_fault "$B" 1500000 flip
equal "$(mirror_field "$B" state)" failed
equal "$(manifest "$B")" "$before"
restart_leader
pull > /dev/null
equal "$(mirror_field "$B" state)" idle

say "a planned switch, and the way back"
mkdir "$A/thin"
truncate -s 1M "$A"/thin/{1..100} # these count as 100 MiB towards a checkpoint
fill "$A/thin/zz" 1
for n in 1 2 3 4 5 6; do fill "$A/tail$n" 1; done
touch "$ROOT/hold"
standby snapshot run "$B" -- sh -c "touch $ROOT/began; while [ -e $ROOT/hold ]; do sleep 0.1; done; ls $B" > /dev/null & backup=$!
until_true 30 test -e "$ROOT/began" || fail "the backup does not start"
ends_with 6 'ended' sync_with_fault "$B" 7000000 end
equal "$(mirror_field "$B" state)" interrupted
rm "$ROOT/hold"
wait $backup || fail "an update disturbs a backup of the mirror"
mkdir "$ROOT/renamed"
on_standby "$DFS_MOUNT" "$ROOT/renamed" -o snapdir=.past --log-file "$ROOT/c/log/renamed.log" \
  --nameserver "$(jq -r '.nameservers[0].address' "$ROOT/standby/cluster.json")"
ends_with 2 busy ls "$B"
for copies in "$B/.snap" "$ROOT/renamed/home/.past"; do ends_with 0 fresh ls "$copies/$(mirror_field "$B" snapshot)"; done
umount "$ROOT/renamed"
standby snapshot run "$B" -- test -e "$B/tail6" & backup=$!
echo last > "$A/last"
ends_with 8 'still writable' standby mirror promote "$B" --planned
primary demote "$A" "$(url "$B")" --no-timer
ends_with 1 'Read-only' touch "$A/late"
DFS_SSH=false ends_with 6 'nothing was promoted' standby mirror promote "$B" --planned
ends_with 0 'has all that the source had' standby mirror promote "$B" --planned
same_trees "$A" "$B"
wait $backup || fail "a backup does not wait for the end of an update"
echo standby >> "$B/last"
mv "$B/shifted" "$B/again"
[ "$(primary sync "$A" --json | jq -r '.entries[0].receivedBytes')" -lt 65536 ] || fail "the way back starts from scratch"
standby mirror demote "$B" "$(url "$A")" --no-timer
primary promote "$A"
equal "$(paste -sd ' ' "$A/last")" "last standby"
echo home >> "$A/last"
pull > /dev/null
same_trees "$A" "$B"

say "diverged changes are listed and kept"
echo only-here > "$A/diverged"
standby mirror promote "$B" --offline
echo newer > "$B/newer"
ends_with 8 '^+.diverged' primary demote "$A" "$(url "$B")" --no-timer
ln "$A/diverged" "$M1/outside"
ends_with 8 'hard link outside' primary demote "$A" "$(url "$B")" --no-timer --yes
rm "$M1/outside"
equal "$(snapshots_of "$A" 'mirror-tmp*')" ""
echo still writable >> "$A/diverged"
primary demote "$A" "$(url "$B")" --no-timer --yes
same_trees "$B" "$A"
equal "$(cat "$A"/.snap/diverged-*/diverged | paste -sd ' ')" "only-here still writable"

say "rm keeps the data and releases the source's snapshot"
primary rm "$A"
touch "$A/writable"
equal "$(snapshots_of "$B" 'mirror-to-*')" ""
ends_with 0 'no mirrors' ask mirror status
fsck_clean
