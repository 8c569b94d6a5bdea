#!/bin/bash
# `dfs policy apply` stops before history would expire for its copies (H14), and goes on with --force.
. "$(dirname "$0")/../lib.sh"
for store in store1 store2 store3; do small_disk $store 300M; done
up --stores 3 --mounts 1 --replicas 2
"$DFS" keep "$M1" --days 7 --min-age 0s > /dev/null
mkdir "$M1/data"
head -c 2M /dev/urandom > "$ROOT/piece"
count=$(($(df -m --output=avail "$M1" | tail -1) * 2 / 3 / 2)) # with three replicas they would fill the disks
for i in $(seq $count); do cp "$ROOT/piece" "$M1/data/$i"; done
"$DFS" sync "$M1"
for i in $(seq 1 3 $count); do rm "$M1/data/$i"; done
"$DFS" sync "$M1"
trash_is_whole() { [ "$("$DFS" trash ls "$M1" --json | jq '.entries | length')" = $(((count + 2) / 3)) ]; }
until_true 30 trash_is_whole || fail "the files do not reach the trash"
"$DFS" snapshot create "$M1/data" before > /dev/null # It keeps the old blocks.
"$DFS" policy set "$M1/data" --replicas 3 > /dev/null

ends_with 0 "With --force, up to .* of history expires early" "$DFS" policy apply "$M1/data"
ends_with 3 "kept for history" "$DFS" policy apply "$M1/data" --yes
sleep 5 # Expiry looks twice a second.
trash_is_whole || fail "history has expired without consent"
"$DFS" snapshot rm "$M1/data" before > /dev/null
"$DFS" policy apply "$M1/data" --yes --force > "$ROOT/said" || fail "$(cat "$ROOT/said")"
grep -q "of history expires early" "$ROOT/said" || fail "it does not say what that costs: $(cat "$ROOT/said")"
