#!/bin/bash
# The gateway's page in a real browser (page.py). DFS_SHOTS=DIR leaves screenshots there.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
up --stores 3 --mounts 1 --replicas 2
ask keep / --min-age 0s > /dev/null
chown nobody: "$M1"
token=$(ask token create nobody)
gateway http
python3 "$here/http/page.py" "$URL" "$token" "$ROOT" "$DFS"
