#!/bin/bash
# Two gateways behind haproxy: races have one winner, an upload outlives its gateway, a cluster that is away means 503, and a thousand
# slow clients fit into the memory that tools/gateway/README.md states.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
up --stores 2 --replicas 2 --mounts 1
make_home
gateway two
second=$URL second_pid=$GATEWAY
gateway one
first=$URL
cd "$ROOT"
size=40000000
head -c $size /dev/urandom > big

say "races"
clients races "$first" "$second"
clients appends "$first" "$D"

say "slow clients"
expect 201 / -T big
clients slow "$first" "$GATEWAY"

say "a gateway is killed amid two uploads"
port=$(free_port)
cat > haproxy.cfg << END
global
  maxconn 100
listen dfs
  bind 127.0.0.1:$port
  mode http
  timeout connect 5s
  timeout client 60s
  timeout server 60s
  option httpchk GET /readyz
  default-server check inter 1s fastinter 100ms
  server one ${first#http://}
  server two ${second#http://} backup
END
/usr/sbin/haproxy -f "$ROOT/haproxy.cfg" 2> c/log/haproxy.log &
URL=http://127.0.0.1:$port
until_true 10 answers 200 /.dfs/readyz 2> /dev/null
tus=(-H 'Tus-Resumable: 1.0.0')
patch=("${tus[@]}" -X PATCH -H 'Content-Type: application/offset+octet-stream')
expect 201 /kept -d old
expect 201 / -X POST "${tus[@]}" -H "Upload-Length: $size" -H "Upload-Metadata: filename $(printf resumed | base64)"
upload=$(field location)
http /kept -T big --limit-rate 2M > /dev/null 2>&1 &
http "$upload" "${patch[@]}" -H 'Upload-Offset: 0' -T big --limit-rate 2M > /dev/null 2>&1 &
has_progress() { [[ $(getfattr --absolute-names --only-values -n trusted.dfs.upload "$M1$upload") == *offset=[1-9]* ]]; }
until_true 15 has_progress
kill -9 "$GATEWAY"
until_true 40 answers 200 "$upload" -I "${tus[@]}"
offset=$(field upload-offset)
((offset > 0 && offset < size)) || fail "it goes on from $offset"
expect 404 /resumed
same "$(http /kept)" old
TOKEN=$(ask token create 1501:1501 2> /dev/null) expect 404 "$upload" -I "${tus[@]}"
expect 409 "$upload" "${patch[@]}" -H 'Upload-Offset: 0' -T big
tail -c +$((offset + 1)) big | expect 204 "$upload" "${patch[@]}" -H "Upload-Offset: $offset" -T -
expect 200 "$upload" -I "${tus[@]}" && same "$(field upload-offset)" $size
cmp big "$D/resumed"
same "$(find "$D" -name '.*')" ""

say "a gateway that is asked to end finishes its upload"
URL=$second
{ cat big; kill "$second_pid"; sleep 0.5; echo more; } | expect 201 /last -T -
wait "$second_pid"

say "abandoned uploads go"
gateway three --patience 3 --keep-uploads 1s
expect 201 /abandoned -X POST "${tus[@]}" -H 'Upload-Length: 10'
no_uploads() { [ -z "$(ls "$M1/.dfs/uploads")" ]; }
until_true 15 no_uploads

say "the stores go away, then the name server; all return"
dev kill store1 && dev kill store2
expect 503 /big -m 15
expect 503 /never -T /dev/zero -H 'Content-Length: 9000000000' -H Transfer-Encoding: --limit-rate 20M -m 15
expect 200 /.dfs/status && body_has '"critical"'
each_name_server kill
expect 503 /never -X MKCOL -m 15 && same "$(field retry-after)" 5
TOKEN='' expect 503 /readyz -m 2
TOKEN='' expect 200 /healthz -m 2
for server in $(name_servers) store1 store2; do dev start $server; done
until_true 60 answers 200 /big
cmp big body
until_true 30 answers 204 /kept -d new
