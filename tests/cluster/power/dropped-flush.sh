#!/bin/bash
# All servers lose power after a synced overwrite. The store whose drive has dropped that flush returns 30 s before the sound one: the
# synced bytes are read, and both stores have them in the end.
. "$(dirname "$0")/../lib.sh"
unshare --mount --net python3 -B "$here/power/scripted.py" "$ROOT" dropped_flush "${DFS_FILE_SYSTEM:-ext4}"
