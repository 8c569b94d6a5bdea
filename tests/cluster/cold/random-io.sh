#!/bin/bash
# Random writes, truncations, holes, clones and reads on two mounts match a model for $DFS_SECONDS (180), while the files keep turning
# cold, their code changes, and stores and leaders are killed. fsck sees no error meanwhile, and nothing is left behind.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/cold.sh"
seed=${DFS_SEED:-$RANDOM}
say "seed $seed"
RANDOM=$seed
up_machines 6 --replicas 3 --mounts 2
"$DFS" keep "$M1" --days 0 > /dev/null
create 6 d/{1..12}
policy set "$M1/d" --cold 4+2 --after 0 --yes
await_code 4+2 "$M1"/d/*
python3 "$here/cold/random_io.py" "$seed" "$ROOT/stop" {"$MODEL","$M1","$M2"}/d &
worker=$!

codes=(4+2 2+1 2+2 3+2) end=$((SECONDS + ${DFS_SECONDS:-180})) converted=0
for ((round = 1; SECONDS < end; ++round)); do
  kill -0 $worker || break
  code=${codes[round % 4]} store=store$((RANDOM % 6 + 1))
  policy set "$M1/d" --cold "$code" --yes
  sleep $((RANDOM % 8))
  dev kill "$store"
  sleep $((RANDOM % 4))
  dev start "$store"
  ((round % 5)) || restart_leader
  sleep 6
  ends_with 0 ' 0 errors' ask fsck
  found=$(codes_of "$M1"/d/*)
  say "asked for $code, killed $store; the blocks are $found"
  [[ $found != *$code* ]] || ((++converted))
done
touch "$ROOT/stop"
wait $worker || fail "the files differ from the model"
((converted * 3 >= round)) || fail "too little was converted"
matches_model "$M2"
await_consistent
rm -r "$M1/d"
await_space 90 256
