#!/bin/bash
# Two gateways and a mount use the same keys while gateways and the leader are killed (model.py). No acknowledged write is lost,
# each read is a whole version that it may see, and no parts are left. DFS_SEED chooses the operations and faults; ROUNDS=7.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/s3.sh"
seed=${DFS_SEED:-$RANDOM}
say "DFS_SEED=$seed"
up --stores 2 --replicas 2 --mounts 1
make_s3_home
s3_python /usr/bin/python3 "$here/s3/model.py" "$seed" "${ROUNDS:-7}"
fsck_clean
