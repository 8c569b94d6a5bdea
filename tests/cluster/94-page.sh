#!/bin/bash
# The gateway's page in a real browser (page.py). DFS_SHOTS=DIR leaves screenshots there.
. "$(dirname "$0")/lib.sh"
up --stores 3 --mounts 1 --replicas 2
ask keep / --min-age 0s > /dev/null
chown nobody: "$M1"
token=$(ask token create nobody)
"$DFS" serve http --root "$ROOT/c" --listen 127.0.0.1:0 > "$ROOT/serving" 2> "$ROOT/c/log/http.log" &
gateway=$!
extra_cleanup() { kill "$gateway"; }
until_true 20 grep -q http:// "$ROOT/serving" || fail "the gateway does not start"
python3 "$here/page.py" "$(grep -o 'http://[^/]*' "$ROOT/serving")" "$token" "$ROOT" "$DFS"
