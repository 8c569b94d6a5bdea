#!/bin/bash
# No wrong read in a million of files that are rewritten, rotated, appended to or truncated (V7): idle, and beside a busy loop for each core.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 2 --replicas 2
mount_in_container "$ROOT/container"
races() {
  python3 "$here/files/changing_files.py" "$M1" "$M2" 20 1000000 rewritten rotated appended
  python3 "$here/files/changing_files.py" "$ROOT/container" "$M2" 20 1000000 truncated
}
say idle
races
say busy
for _ in $(seq "$(nproc)"); do sh -c 'while :; do :; done' "$ROOT/busy" & done
races
