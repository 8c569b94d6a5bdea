#!/bin/bash
# Random sequences of all verbs of `dfs mirror` on three clusters, with writes, interruptions, full disks and `dfs load`. mirror_model.py
# has the rules, and reads the table of states in docs/mirrors.md. DFS_SEED chooses another sequence, and DFS_ROUNDS a longer one.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/mirror.sh"
extra_cleanup() { for site in a b; do timeout 60 "$DFS" dev down --root "$ROOT/$site" &> /dev/null; done; }
for site in a b c; do
  own_disk "$site-disk" "$ROOT/$site/store1"
  "$DFS" dev up --root "$ROOT/$site" --nameservers 1 --stores 1 --mounts 1 > /dev/null
done
without_ssh
PATH=$(dirname "$DFS"):$PATH python3 "$here/mirror/mirror_model.py" "$ROOT" "${DFS_SEED:-1}" "${DFS_ROUNDS:-1}"
