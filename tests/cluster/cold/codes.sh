#!/bin/bash
# Cold files take the space that their code says, and behave like any others: in snapshots and the trash, for a restricted client, and with
# two stores down. Damaged fragments are rebuilt, a store can be drained, and replicas and space return.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/cold.sh"
up_machines 7 --closed --classes hdd,hdd,hdd,hdd,hdd,hdd,ssd --replicas 3 --mounts 2
cd "$M1"
"$DFS" keep . --days 0 > /dev/null
create_on_ssd() { rm -f tier/a && create 3 tier/a && [[ $(placed tier/a) = *ssd* ]]; } # a block that is on hard disks already stays there
until_true 60 create_on_ssd || fail "no block gets a replica on the SSD"
"$DFS" keep . --days 7 --min-age 0s > /dev/null
create 3 wide/{a,b,c,d,deleted} narrow/{a,b,c,d}
create 9 wide/large
ends_with 1 'needs stores on 11 hosts' "$DFS" policy set wide --cold 8+3 --yes
policy set wide --cold 4+2 --after 0 --yes
policy set narrow --cold 2+1 --after 0 --yes
policy set tier --cold hdd --after 0 --yes
for directory in wide narrow tier; do policy wait $directory --timeout 2m; done
equal "$(codes_of wide/*) $(codes_of narrow/*) $(codes_of tier/*)" "4+2 2+1 1+2"
equal "$("$DFS" where tier/a --json | jq -c '[.blocks[].cold.fragments[].class] | unique')" '["hdd"]'
equal "$(fields .coldBytes policy show wide)" $((24 * MIB))
await_space 30 $((36 * 1024 * 153 / 100 + 9 * 1024))
matches_model "$M2"
fsck_clean
ask invite client 2> /dev/null | DFS_KEYS=$ROOT/client.keys "$DFS" join --key-only --name client > /dev/null
DFS_KEYS=$ROOT/client.keys ends_with 0 'may be cold' "$DFS" where /wide/a --nameserver "$(member nameservers address)"

say "two stores are down"
down=("$(holder wide/large 0)" "$(holder wide/large 2)")
for store in "${down[@]}"; do dev kill "$store"; done
matches_model "$M2" wide
for store in "${down[@]}"; do dev start "$store"; done
await_consistent

say "a scrub finds damaged parity, and fsck damaged data"
store=$(holder wide/large 5)
damage_store "$store"
ends_with 0 "$store is scrubbing" ask scrub start
until_true 60 status_lacks SCRUB_RUNNING || fail "$(ask scrub status)"
await_consistent
ends_with 0 '^0 replicas were found bad' ask fsck --repair --yes
damage_store "$(holder wide/large 1)"
ends_with 0 'fragments were found bad' ask fsck --repair --yes
await_consistent
ends_with 0 '^0 replicas were found bad' ask fsck --repair --yes

say "changes, with a snapshot and by a restricted client"
cp -r "$MODEL/wide" "$ROOT/before"
snapshot create wide before
in_both wide wide edit_files
rm wide/deleted
"$DFS" trash restore wide/deleted > /dev/null
mount_restricted /narrow
diff -r "$MODEL/narrow" "$ROOT/restricted"
in_both "$ROOT/restricted" narrow edit_files
"$DFS" umount "$ROOT/restricted"
matches_model "$M2"

say "a store is drained"
ask node drain "$store" --yes > /dev/null
is_drained() { ask node ls "$store" --json | jq -e '.stores[0].duty == "drained"' > /dev/null; }
until_true 120 is_drained || fail "$(ask node ls)"
ask node remove "$store" --yes > /dev/null
rm -r "$ROOT/c/$store/segments" # it ends at once, perhaps before it has deleted the replicas that have moved
diff -r "$ROOT/before" "$M2/wide/.snap/before"

say "replicas return, and then all space"
policy rm narrow --yes
await_code replicas narrow/*
matches_model "$M2"
await_consistent
snapshot rm wide before --yes
"$DFS" keep . --days 0 > /dev/null
rm -r wide narrow tier
await_space 30 256
cd /
await_consistent
