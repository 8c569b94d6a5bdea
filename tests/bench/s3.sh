#!/bin/bash
# Seconds for PUT and GET of one large object and of many of 4 KiB, and for listings, with two copies on the same disk.
#
#   tests/bench/s3.sh [SYSTEM...]    of: mount dfs seaweedfs (all)
#
#   mount       the same files through mounts of a secure cluster: written and synced on one, read and listed on another
#   dfs         its S3 gateway. Each PUT is on disk before its answer
#   seaweedfs   `weed s3` on the cluster of peers.sh (run `peers.sh install seaweedfs` first), with its defaults. It answers before
#               anything is on disk; one syncfs at the end is part of its time
#
# curl sends signed requests with unsigned bodies, without TLS. Cold: the contents of the servers' files are dropped from the page
# cache first. A listing has pages of 1,000 keys; "flat" is one of a directory of empty files, which were made through a mount.
# MIB=1024, FILES=10000, CLIENTS=16: connections for the small objects, FLAT="50000 200000". Needs root and a quiet machine.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../cluster/lib.sh"
# shellcheck source=tests/cluster/lib/s3.sh
. "$here/lib/s3.sh"
# shellcheck source=tests/bench/columns.sh
. "$here/../bench/columns.sh"
mib=${MIB:-1024} files=${FILES:-10000} connections=${CLIENTS:-16}
read -ra flat <<< "${FLAT:-50000 200000}"
[ $# -gt 0 ] || set -- mount dfs seaweedfs
export WEED=${WEED:-/var/tmp/dfs-seaweedfs/bin/weed} PEERS_ROOT=$ROOT/peers
[[ " $* " != *" seaweedfs "* || -x $WEED ]] || fail "run tests/bench/peers.sh install seaweedfs, or set WEED"
head -c "${mib}M" /dev/urandom > "$ROOT/large"
head -c 4096 /dev/urandom > "$ROOT/small"
GATEWAY='' in_net=()

stop_system() {
  [ -z "$GATEWAY" ] || { kill "$GATEWAY" && wait "$GATEWAY"; } || true
  [ ! -e "$PEERS_ROOT/seaweedfs" ] || "$here/../bench/peers.sh" down seaweedfs
  GATEWAY='' in_net=()
}
extra_cleanup() { stop_system; }

# Each sets `bucket`, the bucket's directory on a mount.
start_mount() {
  up --stores 2 --replicas 2 --mounts 2
  make_s3_home
  bucket=$D/bench
  install -d -o 1500 -g 1500 "$bucket"
}
start_dfs() {
  start_mount
  serve s3 bench
}
start_seaweedfs() {
  "$here/../bench/peers.sh" up seaweedfs > /dev/null
  in_net=(nsenter --net=/run/netns/peer-seaweedfs)
  URL=http://127.0.0.1:8333 ACCESS_KEY=bench SECRET_KEY=secret bucket=$PEERS_ROOT/seaweedfs/mount/buckets/bench
  jq -n '{identities: [{name: "bench", credentials: [{accessKey: "bench", secretKey: "secret"}], actions: ["Admin"]}]}' > "$ROOT/s3.json"
  "${in_net[@]}" "$WEED" -logtostderr s3 -filer=127.0.0.1:8888 -ip.bind=127.0.0.1 -config="$ROOT/s3.json" -localSocket="$ROOT/s3.sock" \
    &> "$ROOT/weed-s3.log" &
  GATEWAY=$!
  until_true 60 s3 "" -X PUT > /dev/null 2>&1 || fail "weed s3 makes no bucket: $(s3 "" -X PUT --no-fail 2>&1)"
}

s3() { # PATH CURL-OPTION...
  "${in_net[@]}" curl -fsS -m 3600 --aws-sigv4 aws:amz:us-east-1:s3 -u "$ACCESS_KEY:$SECRET_KEY" \
    -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "${@:2}" "$URL/bench$1"
}
s3_large() { s3 /large "$@"; }
s3_small() { s3 "/d/[1-$files]" --fail-early --no-progress-meter -Z --parallel-immediate --parallel-max "$connections" "$@"; }
s3_put() { "s3_$1" -T "$ROOT/$1" && sync -f "$ROOT"; }
s3_get() { "s3_$1"; }
s3_list() { # DIRECTORY COUNT
  s3_python "${in_net[@]}" python3 - "$URL" "$@" << 'END'
import re, sys
from s3_client import Client
client, query, count = Client(sys.argv[1]), {"list-type": 2, "prefix": sys.argv[2] + "/"}, 0
while True:
    page = client("GET", "/bench", query=query).body
    count += page.count(b"<Contents>")
    if b"<IsTruncated>true" not in page:
        break
    query["continuation-token"] = re.search(b"<NextContinuationToken>(.*?)<", page)[1].decode()
assert count == int(sys.argv[3]), count
END
}

each_file() { # DIRECTORY COUNT read|write|create
  python3 - "$@" "$connections" "$ROOT/small" << 'END'
import concurrent.futures, os, sys
directory, count, verb, threads, data = sys.argv[1], int(sys.argv[2]), sys.argv[3], int(sys.argv[4]), open(sys.argv[5], "rb").read()
def work(first):
    for n in range(first, count + 1, threads):
        fd = os.open(f"{directory}/{n}", os.O_RDONLY if verb == "read" else os.O_WRONLY | os.O_CREAT, 0o644)
        if verb == "read":
            assert os.read(fd, len(data)) == data
        if verb == "write":
            os.write(fd, data)
            os.fsync(fd)
        os.close(fd)
os.makedirs(directory, exist_ok=True)
list(concurrent.futures.ThreadPoolExecutor(threads).map(work, range(1, threads + 1)))
END
}
mount_put() {
  if [ "$1" = large ]; then dd if="$ROOT/large" of="$bucket/large" bs=1M conv=fsync status=none; else each_file "$bucket/d" "$files" write; fi
  sync -f "$ROOT"
}
mount_get() {
  if [ "$1" = large ]; then dd if="$M2/home/bench/large" bs=1M status=none; else each_file "$M2/home/bench/d" "$files" read; fi
}
mount_list() { [ "$(find "$M2/home/bench/$1" -type f -printf '%s %T@\n' | wc -l)" = "$2" ]; }

printf '%49s%52s\n%10s' "$mib MiB" "$files objects, $connections connections" ""
printf '%13s' PUT "GET cold" "GET again" PUT "GET cold" "GET again" list "${flat[@]/#/flat }"
for system; do
  "start_$system"
  way=s3
  [ "$system" != mount ] || way=mount
  [ $way = mount ] || s3 /first -T "$ROOT/small" > /dev/null # SeaweedFS makes a bucket's volumes now
  printf '\n%-10s' "$system"
  for size in large small; do
    timed "${way}_put" $size
    drop_pages
    timed "${way}_get" $size
    timed "${way}_get" $size
  done
  timed "${way}_list" d "$files"
  for count in "${flat[@]}"; do
    each_file "$bucket/flat$count" "$count" create
    sync "$bucket/flat$count"
    timed "${way}_list" "flat$count" "$count"
  done
  "${way}_get" large | cmp - "$ROOT/large"
  [ $way = mount ] || s3 "/d/$files" | cmp - "$ROOT/small"
  stop_system
  [ ! -e "$ROOT/c/cluster.json" ] || dev down > /dev/null
  rm -rf "$ROOT/c" "$DFS_KEYS" "$ROOT/phrase"
done
echo
