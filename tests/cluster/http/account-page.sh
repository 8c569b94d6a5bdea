#!/bin/bash
# Logging in and out, moving, finding, tokens and administration in a real browser (account_page.py). DFS_SHOTS=DIR leaves screenshots there.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
up --stores 1 --mounts 1 --replicas 1
umask 022
ask keep / --min-age 0s > /dev/null
install -d -o nobody "$M1/Projects"
token=$(ask token create nobody --path /Projects)
gateway other
export OTHER_URL=$URL
gateway http
python3 -B "$here/http/account_page.py" "$URL" "$token" "$ROOT" "$DFS"
