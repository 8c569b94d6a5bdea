#!/bin/bash
# The checker of cuts.sh rejects bad outcomes (model_test.py), and each of its shapes and file systems survives a power cut.
. "$(dirname "$0")/../lib.sh"
python3 -B "$here/power/model_test.py"
python3 -B "$here/power/cuts.py" "$ROOT" --seed "${DFS_SEED:-0}" --cuts 5 --per-cluster 1
