#!/bin/bash
# Simultaneous changes of names on two mounts have the results of a serial order; one worker claims a job. PAIRS=N (500), SEED=N (1).
. "$(dirname "$0")/../lib.sh"
up --stores 1 --mounts 2 --replicas 1
mkdir "$ROOT/local" "$M1/pairs"
timeout 900 python3 "$here/files/pairs.py" "$ROOT/local" "$M1/pairs" "$M2/pairs" --seed "${SEED:-1}" --pairs "${PAIRS:-500}"

say "a rename between two links of one file does nothing, also after another mount has moved one"
echo text > "$M1/a"
ln "$M1/a" "$M1/b"
ls -l "$M2/a" "$M2/b" > /dev/null
mv "$M1/b" "$M1/c"
python3 -c 'import os, sys; os.rename(*sys.argv[1:])' "$M2/a" "$M2/c"
for mount in "$M1" "$M2"; do [ "$(stat -c %h "$mount/a" "$mount/c" | xargs) $(cat "$mount/c")" = "2 2 text" ] || fail "$(ls -l "$mount")"; done
fsck_clean
