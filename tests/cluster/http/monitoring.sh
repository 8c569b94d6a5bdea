#!/bin/bash
# The alert rules pass promtool, use only metrics that are exported, and link to pages that exist. The gateway records a mount's traffic.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
up --stores 3 --replicas 2 --mounts 2
make_home
gateway one
cd "$here/../.."
rules=packaging/prometheus/alerts.yml

say "rules"
promtool check rules $rules
promtool test rules packaging/prometheus/alerts_test.yml
sed -n 's/.*- alert: //p' $rules | while read -r alert; do
  grep -qw "$alert" packaging/prometheus/alerts_test.yml || fail "$alert has no test"
done
sed -n 's/.*runbook_url: //p' $rules | while IFS='#' read -r file anchor; do
  grep -qiE "^#+ ${anchor//-/.}" "$file" || fail "no runbook at $file#$anchor"
done
mkdir "$M1/mirror"
"$DFS" mirror demote "$M1/mirror" --no-timer
"$DFS" snapshot run "$M1/home" --overdue 1d -- true
exports() { grep -q "^$1" <<< "$(status_page -f "http://$(of_leader http)/metrics" "$URL/.dfs/metrics")"; }
grep -oE '\bdfs_[a-z_]+' $rules | sort -u | while read -r metric; do
  exports "${metric}[ {]" || fail "nothing exports $metric"
done
expect 200 /.dfs/ && body_has 'Mirror lag' && body_has 'Data backup'

say "traffic"
traffic() { # PYTHON: a condition on the lists `read` and `write`
  http /.dfs/traffic -f | python3 -c "import json, sys
samples = json.load(sys.stdin)['samples']
read, write = ([one[way] for one in samples] for way in ('read', 'write'))
sys.exit(not ($1))"
}
until_true 20 traffic read || fail "there are no samples"
head -c 50M /dev/urandom | dd of="$D/f" bs=1M iflag=fullblock conv=fsync status=none
cat "$M2/home/f" > /dev/null
for way in write read; do # a sample covers about 5 seconds, and replicas do not count
  until_true 20 traffic "35 < sum(one['bytesPerSec'] for one in $way) * 5 / 2**20 < 75 and any(one['latencyMs'] for one in $way)" ||
    fail "$way: $(http /.dfs/traffic)"
done
expect 200 /.dfs/ && body_has '<path class="write" d="M'
TOKEN='' expect 401 /.dfs/traffic

say "a store stops"
exports 'dfs_nameserver_stores_down 0'
dev kill store2
until_true 20 exports 'dfs_nameserver_stores_down 1'
