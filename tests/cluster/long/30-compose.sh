#!/bin/bash
# packaging/compose.yaml takes over an open cluster with one name server, converts it, and makes new clusters secure. It loses nothing
# when containers are killed, replaced or taken down, or a volume is lost.
. "$(dirname "$0")/podman_lib.sh"

compose() { quietly on_host podman-compose -p dfs -f "$packaging/compose.yaml" "$@"; }
client() { podman exec dfs_client_1 bash -ec "cd /mnt/dfs; $1"; }
admin() { podman exec dfs_nameserver_1 "$@"; }
all_is_there() {
  local service
  for service in nameserver{,2,3} store1 store2 store3 gateway client; do eventually podman healthcheck run "dfs_${service}_1"; done
  whole dfs_nameserver_1
  three_members dfs_client_1
  read_all
}
read_all() { client 'while read -r sum f; do [ "$(dd if="$f" iflag=direct bs=1M status=none | md5sum)" = "$sum  -" ]; done < sums'; }
write() { client "for i in {1..8}; do head -c 3M /dev/urandom > $1.\$i; done; md5sum $1.* >> sums; dfs sync ."; }
hold_unsaved() { # FILE: a program has written it, and has neither synced nor closed it
  quietly podman exec -d dfs_client_1 bash -c "exec > /mnt/dfs/$1; printf %0999999d 7; : > /tmp/$1; exec sleep 999"
  until_true 30 client "test -e /tmp/$1"
}

say "the image says what is in it, and nothing about this machine"
ends_with 0 'image.version:[0-9]' podman inspect --format '{{.Config.Labels}}' localhost/dfs
ends_with 0 ^libfuse3 podman run --rm --network none localhost/dfs cat /usr/share/dfs/packages
quietly podman run --rm --network none localhost/dfs sh -c '! find /etc/apt /var/lib/apt/lists /var/log -type f -size +0 | grep .'
[ "$(podman inspect --format '{{.Size}}' localhost/dfs)" -lt 130000000 ] || fail "the image has grown"

say "an open cluster with one name server and no volumes for keys grows to three, and stays open"
python3 - "$packaging/compose.yaml" > "$ROOT/single.yaml" << 'END'
import sys, yaml
file = yaml.safe_load(open(sys.argv[1]).read().replace(',nameserver2:7400,nameserver3:7400', ''))
del file['services']['nameserver2'], file['services']['nameserver3'], file['volumes']['keys'], file['volumes']['client-keys']
for service in file['services'].values():
    service['command'] = [word for word in service['command'] if word != '--closed']
    service['volumes'] = [volume for volume in service['volumes'] if 'keys' not in volume]
    service['environment'].pop('DFS_KEYS', None)
print(yaml.dump(file))
END
quietly on_host podman-compose -p dfs -f "$ROOT/single.yaml" up -d
eventually podman healthcheck run dfs_client_1
write first
compose down
compose up -d
all_is_there
ends_with 0 'mode  *open' admin dfs security status

say "it is converted while it runs"
quietly admin dfs security prepare
eventually admin dfs security on
ends_with 0 'mode  *closed' admin dfs security status
write converted
all_is_there

say "a new cluster is secure, and its client cannot administer it"
compose down -v
compose up -d
eventually podman healthcheck run dfs_client_1
write new
all_is_there
phrase=$(admin dfs security phrase)
status_token=$(admin dfs security token)
ends_with 5 server client 'dfs security phrase'
metrics() { on_host curl --noproxy '*' -sS -m 60 -o /dev/null -w '%{http_code}' "$@" "http://$(address_of dfs_store1_1):7481/metrics"; }
ends_with 0 401 metrics
ends_with 0 200 metrics -H "Authorization: Bearer $status_token"
not_in_logs "$phrase" "$status_token"

say "another container needs an invitation"
outside() { podman run --rm -i --network dfs_default -v outside:/keys -e DFS_KEYS=/keys localhost/dfs dfs "$@"; }
ends_with 5 'dfs invite' outside ls nameserver:/ < /dev/null
admin dfs invite client 2> /dev/null | quietly outside join --key-only --name outside
ends_with 0 sums outside ls nameserver:/ < /dev/null

say "the first name server is lost with its volume, and joins the others"
quietly podman rm --force --time 0 dfs_nameserver_1
quietly podman volume rm dfs_names
write alone
compose up -d nameserver
all_is_there

say "only the gateway is published, on loopback, and it wants a token"
[ "$(podman ps --format '{{.Ports}}' | grep .)" = '127.0.0.1:7470->7470/tcp' ] || fail "published: $(podman ps)"
token=$(client 'install -d -o 1000 -g 1000 web; dfs token create 1000:1000 --path /web')
put() { echo hello | on_host curl --noproxy '*' -sS -m 60 -w '%{http_code}' -T - "$@" http://127.0.0.1:7470/greeting; }
ends_with 0 401 put
ends_with 0 201 put -u ":$token"
ends_with 0 hello client 'cat web/greeting'

say "the image also serves S3"
pair=$(client 'dfs token create 1000:1000 --path /web --s3 --json' | jq -er '.accessKey + ":" + .secretKey')
quietly podman exec -d dfs_gateway_1 dfs-container s3
eventually podman exec dfs_gateway_1 dfs-container ready 7471
gateway_pid=$(podman inspect -f '{{.State.Pid}}' dfs_gateway_1)
ends_with 0 200 nsenter -n -t "$gateway_pid" curl --noproxy '*' -sS -m 60 -w '%{http_code}' -X PUT \
  --aws-sigv4 aws:amz:us-east-1:s3 -u "$pair" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' http://127.0.0.1:7471/bucket
client 'test -d web/bucket'
pkill --ns "$gateway_pid" --nslist pid --exact dfs-s3 # the container's end would kill it, and leave its session behind

say "a store is killed, and replaced by a container with another address"
old=$(address_of dfs_store2_1)
quietly podman rm --force --time 0 dfs_store2_1
read_all
write second
compose up -d store2
[ "$(address_of dfs_store2_1)" != "$old" ] || fail "the address is the same"
all_is_there

say "another store is lost with its volume"
quietly podman rm --force --time 0 dfs_store1_1
quietly podman volume rm dfs_store1
read_all
compose up -d store1
eventually log_has dfs_store1_1 new-store
ends_with 1 'nobody answers' podman exec dfs_store1_1 dfs-container ready 7481
podman exec dfs_store1_1 touch /data/store/new-store
all_is_there

say "down saves what is open, and so does stopping the servers first"
hold_unsaved open1
compose down
[ -z "$(podman ps --all --quiet)" ] || fail "containers are left"
compose up -d
all_is_there
hold_unsaved open2
quietly podman kill --signal TERM dfs_{nameserver{,2,3},store1,store2,store3}_1
quietly podman stop dfs_{client,gateway}_1
compose down
compose up -d
all_is_there
client 'for f in open1 open2; do printf %0999999d 7 | cmp - $f; done'

say "name servers whose volumes are all lost make no new cluster, and come back from a backup"
quietly admin dfs dump --to-stores
compose down
quietly podman volume rm dfs_names{,2,3}
compose up -d
eventually log_has dfs_nameserver_1 'metadata is lost on every'
ends_with 2 'recovery phrase' admin dfs-container load /backups
podman exec -i dfs_nameserver_1 dfs-container load /backups <<< "$phrase"
ends_with 1 'holds a cluster already' admin dfs-container create
eventually podman healthcheck run dfs_client_1
read_all
ends_with 0 ' 0 errors' admin dfs fsck
three_members dfs_client_1
not_in_logs "$phrase"

say "the server key is lost, and comes back from the phrase"
compose down
quietly podman volume rm dfs_keys
compose up -d
quietly podman exec -i dfs_nameserver_1 dfs security recover <<< "$phrase"
eventually podman healthcheck run dfs_client_1
read_all

say "a revoked client key is replaced only on request"
quietly admin dfs machine revoke clients --yes
quietly podman restart dfs_client_1
eventually log_has dfs_client_1 'waiting for a key'
quietly admin dfs-container client-key
eventually podman healthcheck run dfs_client_1
read_all
eventually put -f -u ":$token"
