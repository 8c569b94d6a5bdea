#!/bin/bash
# dfs policy sets and shows cold rules, and waits for them. Closed files turn cold by themselves, and return when they leave their rule.
# A rule survives an export by dfs settings, and a restore from a snapshot.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
. "$here/lib/quota.sh"
. "$here/lib/policy.sh"
up --stores 6 --classes hdd,ssd --hosts a,a,b,b,c,c --mounts 1 --replicas 2
admit_users
cd "$M1"
mkdir -p {tree,copy}/{archive/inner,work}
rule_of() { fields '.cold, .afterSec' policy show "$1"; }
cold_mib() { fields '.coldBytes / 1048576' policy show "$1"; }
has_cold() { [ "$(cold_mib "$1")" = "$2" ]; }

say "set"
ends_with 1 'add' policy set tree --cold 8+3
ends_with 0 'heals  *only when' "$DFS" policy set tree/archive --cold 2+1
equal "$(rule_of tree/archive/inner)" "2+1 2592000"
policy set tree/archive --after 0
policy set tree/archive/inner --replicas 3
equal "$(rule_of tree/archive/inner)" "2+1 0"
policy set tree/archive/inner --cold off
ends_with 8 'for unchanged data' policy set tree/archive/inner --cold 2+1
policy set tree/work --class ssd --cold hdd --after 0

say "conversions"
fill tree/work/file 2
fill tree/archive/file 6
echo small > tree/archive/small
policy wait tree/archive --timeout 60s
equal "$(fields '.coldBytes, .savedBytes, .skippedBytes' policy show tree/archive)" "6291456 3145728 6"
until_true 25 has_cold tree/work 2
ends_with 0 '2+1 at once  *6.0 MiB cold, 3.0 MiB saved' "$DFS" policy ls
ends_with 0 'cold_bytes{path="/tree/archive",state="cold"} 6' status_page -f "http://$(of_leader http)/metrics"
chmod 711 tree/archive
ends_with 0 'data  *not shown' user_dfs 1500 policy show tree/archive
ends_with 0 'misplaced  not shown' user_dfs 1500 policy show tree/archive
ends_with 0 '2+1 at once  *not shown' user_dfs 1500 policy ls tree
equal "$(user_dfs 1500 policy show tree/archive --json | jq '.entries[].scanned')" false # true would mean that nothing is misplaced
equal "$(user_dfs 1500 policy ls tree --json | jq '.entries[] | select(.path == "tree/archive").scanned')" false
chmod 755 tree/archive
ends_with 0 '6.0 MiB cold' user_dfs 1500 policy ls tree
gateway web
TOKEN=$(ask token create 1500:1500 --path /) expect 200 /.dfs/ -H 'Accept: text/html'
body_has '6.0 MiB cold, 3.0 MiB saved'
python3 -c 'import os; os.rename("tree/archive/file", "tree/file")'
policy wait tree --timeout 60s
equal "$(cold_mib tree/archive)" 0

say "settings and snapshots"
"$DFS" settings tree | PATH=$(dirname "$DFS"):$PATH sh -s copy > /dev/null
"$DFS" snapshot create tree before > /dev/null
rm -r tree/archive
"$DFS" snapshot restore tree before > /dev/null
for top in tree copy; do equal "$(fields '.cold, .afterSec' policy ls $top)" "2+1 0 off 0 hdd 0"; done
cd /
fsck_clean
