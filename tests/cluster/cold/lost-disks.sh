#!/bin/bash
# A cold file survives the loss of all replicas of its chain (Z9). With too few fragments it is unavailable, and dfs lost removes it only
# once their stores are given up (J9).
. "$(dirname "$0")/../lib.sh"
. "$here/lib/cold.sh"
up_machines 5 --replicas 1 --mounts 2
create 4 d/file
file=$M1/d/file
policy set "$M1/d" --cold 2+1 --after 0 --yes
await_code 2+1 "$file"
await_consistent
is_listed() { [ "$(fields .state lost ls "$M1" 2> /dev/null)" = "$1" ]; }
await_listed() { until_true 90 is_listed "$1" || fail "not '$1': $("$DFS" lost ls "$M1" 2>&1)"; }
removes() { ends_with 0 "removed $1 name" "$DFS" lost rm "$M1" --yes; }

say "the only manifest is lost"
store=$(chain_of "$file")
dev kill "$store"
await_listed unavailable
ends_with 0 'except cold blocks' ask node remove "$store" --force --yes
removes 0
matches_model "$M2"
await_consistent

say "two of three fragments are away"
mapfile -t down < <(for position in 0 1 2; do holder "$file" $position; done | grep -vx "$(chain_of "$file")" | sed -n 1,2p)
for store in "${down[@]}"; do dev kill "$store"; done
await_listed unavailable
removes 0
ends_with 0 'too few good fragments are within reach' ask fsck
ends_with 8 'refused without --force' ask node remove "${down[0]}" --yes
dev start "${down[0]}"
await_listed ""
matches_model "$M2"
equal "$(fields .awaitsStripes policy wait "$M1/d" --timeout 0s 2> /dev/null)" true
dev start "${down[1]}"
await_consistent

say "they are lost"
mapfile -t down < <(for position in 0 1 2; do holder "$file" $position; done | grep -vx "$(chain_of "$file")" | sed -n 1,2p)
for store in "${down[@]}"; do dev kill "$store"; done
for store in "${down[@]}"; do ask node remove "$store" --force --yes > /dev/null; done
await_listed lost
ends_with 1 'Input/output error' timeout 120 dd if="$M2/d/file" of=/dev/null iflag=direct bs=1M
ends_with 4 '/d/file .* is lost: too few good fragments' ask fsck
until_true 60 status_has FILES_DAMAGED || fail "status does not report the loss"
removes 1
await_consistent
