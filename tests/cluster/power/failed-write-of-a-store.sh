#!/bin/bash
# The drive of one of two stores fails its writes for a moment. The store is restarted, health returns, and the machines are rebooted
# cleanly: that store alone has all synced files.
. "$(dirname "$0")/../lib.sh"
unshare --mount --net python3 -B "$here/power/scripted.py" "$ROOT" failed_write_of_a_store "${DFS_FILE_SYSTEM:-ext4}"
