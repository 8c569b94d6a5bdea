#!/bin/bash
# The checker of cuts.sh rejects bad outcomes (model_test.py), and four clusters survive a power cut each. The seed gives them
# different shapes, all three file systems, and clients that die and survive.
. "$(dirname "$0")/../lib.sh"
python3 -B "$here/power/model_test.py"
python3 -B "$here/power/cuts.py" "$ROOT" --seed "${DFS_SEED:-60}" --cuts 4 --per-cluster 1 --jobs 4
