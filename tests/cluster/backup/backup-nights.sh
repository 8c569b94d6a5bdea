#!/bin/bash
# Whatever happens to the nightly runs, a restore gives exactly the tree of one night, and of the last that has succeeded or a later one.
# SEEDS and NIGHTS choose other runs, DFS_RESTIC another restic, and DFS_RESTIC_BACKUP another version of the script.
. "$(dirname "$0")/../lib.sh"
restic=$(command -v "${DFS_RESTIC:-restic}") || skip "restic is not installed"
up --stores 1 --mounts 1 --replicas 1
PATH=$(dirname "$DFS"):$PATH
read -ra seeds <<< "${SEEDS:-${SEED:-4 5}}"
python3 -B "$here/backup/backup_nights.py" "${DFS_RESTIC_BACKUP:-$here/../../packaging/restic-backup}" "$restic" "$ROOT" "$M1" "${NIGHTS:-4}" \
  "${seeds[@]}"
