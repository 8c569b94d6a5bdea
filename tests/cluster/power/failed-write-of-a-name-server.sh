#!/bin/bash
# The drive of the only name server fails a write. It is restarted, and later its machine is rebooted cleanly: it starts, and has all
# synced files.
. "$(dirname "$0")/../lib.sh"
unshare --mount --net python3 -B "$here/power/scripted.py" "$ROOT" failed_write_of_a_name_server "${DFS_FILE_SYSTEM:-ext4}"
