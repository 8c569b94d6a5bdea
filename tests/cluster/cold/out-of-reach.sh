#!/bin/bash
# A cold file with too few of its stores up replaces no readable file.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/cold.sh"
up_machines 5 --replicas 3 --mounts 1
cd "$M1"
create 1 d/f
policy set d --cold 2+1 --after 0 --yes
await_code 2+1 d/f
snapshot create d before
stopped=("$(holder d/f 0)" "$(holder d/f 1)")
rm d/f
echo good > d/f
sync d/f
for store in "${stopped[@]}"; do "$DFS" dev kill --root "$ROOT/c" "$store" > /dev/null; done
is_unavailable() { [[ $(ask status) == *STRIPES_UNAVAILABLE* ]]; }
until_true 60 is_unavailable || fail "the stripe is available"
ends_with 3 'd/f' "$DFS" restore d/f --at before
equal "$(cat d/f)" good
for store in "${stopped[@]}"; do "$DFS" dev start --root "$ROOT/c" "$store" > /dev/null; done
until_true 60 "$DFS" restore d/f --at before -q || fail "it is not restored once the stores are back"
matches_model "$M1"
cd /
