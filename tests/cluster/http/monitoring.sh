#!/bin/bash
# The alert rules pass promtool, use only metrics that are exported, and link to pages that exist. Prometheus has data for each
# query of the dashboard. The gateway records a mount's traffic.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
up --stores 3 --classes ssd,hdd,hdd --replicas 2 --mounts 2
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
"$DFS" quota set "$D" 1G > /dev/null
"$DFS" policy set "$D" --cold hdd --yes > /dev/null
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

say "dashboard"
if command -v prometheus > /dev/null; then
  token=$(status_token)
  cat > "$ROOT/prometheus.yml" << END
scrape_configs:
  - {job_name: dfs, scrape_interval: 1s, ${token:+authorization: {credentials: \"$token\"\},} static_configs: [{targets: [$(name_servers http | sed 's/.*/"&"/' | paste -sd ,)]}]}
END
  address=127.0.0.1:$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
  prometheus --config.file "$ROOT/prometheus.yml" --storage.tsdb.path "$ROOT/series" --web.listen-address "$address" 2> "$ROOT/c/log/prometheus.log" &
  has_data() { curl -s "http://$address/api/v1/query" --data-urlencode "query=$1" | jq -e '.data.result | length > 0' > /dev/null; }
  jq -r '.panels[].targets[].expr | gsub("[$]job"; "dfs") | gsub("[$]__rate_interval"; "1m")' packaging/prometheus/grafana-dashboard.json > "$ROOT/queries"
  [ -s "$ROOT/queries" ]
  while read -r query; do until_true 90 has_data "$query" || fail "no data for $query"; done < "$ROOT/queries"
else
  skip_part "Prometheus is not installed"
fi

say "a store stops"
exports 'dfs_nameserver_stores_down 0'
dev kill store2
until_true 20 exports 'dfs_nameserver_stores_down 1'

if command -v prometheus > /dev/null; then
  say "the dashboard without a leader"
  figure() { # TITLE VALUE
    has_data "($(jq -r --arg title "$1" '.panels[] | select(.title == $title).targets[0].expr | gsub("[$]job"; "dfs")' \
      packaging/prometheus/grafana-dashboard.json)) == $2"
  }
  figure Leader 1
  dev kill name1
  dev kill name2
  until_true 40 figure Leader 0 || fail "it does not say that there is no leader"
  until_true 40 figure 'Name servers that answer' 1
  jq -e 'all(.panels[] | select(.type == "stat").targets[]; .instant)' packaging/prometheus/grafana-dashboard.json > /dev/null ||
    fail "a figure would keep its last value"
fi
