#!/bin/bash
# What one mount has written the other reads next: contents, sizes, names; two writers of one file, appends from both.
# Arguments select checks of coherence.py.
. "$(dirname "$0")/lib.sh"
up --stores 3 --mounts 2 --replicas 2
[ "$PROFILE" = default ] || COHERENCE_ROUNDS=${COHERENCE_ROUNDS:-300} # `tests/run.sh nightly` gives every profile 1000
say "rounds"
python3 "$here/coherence.py" "$M1" "$M2" "${COHERENCE_ROUNDS:-1000}" "$@"
fsck_clean
