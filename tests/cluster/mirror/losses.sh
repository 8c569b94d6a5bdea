#!/bin/bash
# Mirrors, rollbacks, restores and backups never pass lost data off as success, and do all that can still be done. loss_model.py has the
# rules. SEEDS and STEPS choose other runs.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/mirror.sh"
command -v restic > /dev/null || skip "restic is not installed"
extra_cleanup() { for site in a b; do timeout 60 "$DFS" dev down --root "$ROOT/$site" &> /dev/null; done; }
for site in a b; do
  "$DFS" dev up --root "$ROOT/$site" --nameservers 1 --stores 3 --hosts x,y,z --replicas 1 --mounts 1 > /dev/null
  "$DFS" keep "$ROOT/$site/mount1" --days 0 > /dev/null
done
without_ssh
read -ra seeds <<< "${SEEDS:-1}"
PATH=$(dirname "$DFS"):$here/../../packaging:$PATH python3 -B "$here/mirror/loss_model.py" "$ROOT" "${STEPS:-50}" "${seeds[@]}"
