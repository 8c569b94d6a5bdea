#!/bin/bash
# Every way to store data over HTTP ends at a quota with 507, and leaves nothing behind. Clients can see usage and limits.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
up --stores 1 --replicas 1 --mounts 1
make_home
gateway one
cd "$ROOT"
for size in 6 12; do head -c ${size}M /dev/urandom > $size; done
for directory in q few tree; do expect 201 /$directory -X MKCOL; done
mkdir "$M1/foreign"
for directory in "$D/q" "$M1/foreign"; do "$DFS" quota set "$directory" 10M; done
"$DFS" quota set "$D/few" 1G --inodes 1
expect 201 /tree/big -T 12
over() { expect 507 "$@" && body_has "directory's quota"; }

say "uploads"
over /q/f -T 12 && body_has 'needed: 12.0 MiB, available: 10.0 MiB'
same "$(http /q/f -T 12 --expect100-timeout 30 -o /dev/null -w '%{size_upload}')" 0
over /q/f --data-binary @12
over /q/ -F file=@12
over /q/f -T - < <(head -c 200M /dev/zero)
expect 201 /q/f -T 6 && expect 204 /q/f -X DELETE
received=$(status_page "$URL/.dfs/metrics" | sed -n 's/^dfs_http_received_bytes_total //p')
[ "$received" -lt $((100 << 20)) ] || fail "a body of unknown length was stored far beyond the quota"
same "$(ls -A "$D/q")" ""
expect 201 /few/one -X MKCOL
over /few/two -X MKCOL
over /few/two -X PUT -d x
over /few/two -X LOCK -d "$LOCKINFO"

say "resumable uploads"
tus=(-H 'Tus-Resumable: 1.0.0')
begin=("${tus[@]}" -X POST -H "Upload-Length: $((6 << 20))")
patch=("${tus[@]}" -X PATCH -H 'Content-Type: application/offset+octet-stream')
expect 201 /q/f "${begin[@]}"
upload=$(field location)
over /q/second "${begin[@]}" && body_has 'unfinished uploads: 6.0 MiB'
expect 201 /q/rival -T 6
over "$upload" "${patch[@]}" -H 'Upload-Offset: 0' -T 6
expect 204 /q/rival -X DELETE
tail -c 1 6 | expect 204 "$upload" "${patch[@]}" -H "Upload-Offset: $(((6 << 20) - 1))" -T -
cmp 6 "$D/q/f"
same "$(stat -c '%u %h' "$D/q/f") $(find "$M1/.dfs/uploads" -name '*.part')" "1500 1 "
over /q/f -T 12 && cmp 6 "$D/q/f"

say "copies, moves and restores"
expect 201 /q/kept -X MKCOL
expect 201 /q/kept/f -X PUT -d kept
for method in COPY MOVE; do
  for source in /tree /tree/big; do over $source -X $method -H 'Destination: /q/new'; done
  over /tree -X $method -H 'Destination: /q/kept'
done
expect 409 /tree/big -X MOVE -H 'Destination: /q/kept'
same "$(cat "$D/q/kept/f")" kept
ln "$D/q/kept/f" "$D/q/kept/link"
expect 409 /q/kept/f -X MOVE -H 'Destination: /out' && body_has 'hard links'
expect 201 '/tree/?create-snapshot=s' -X POST
over /tree/.snap/s -X COPY -H 'Destination: /q/partial'
expect 204 /q/partial -X DELETE
expect 204 /q/f -X DELETE
expect 201 /q/g -T 6
over '/q/f?restore' -X POST
expect 403 '/q/?create-snapshot=s' -X POST
expect 204 /q/kept -X DELETE
same "$(ls -A "$D/q")" g

say "usage"
reports_usage() {
  expect 207 / -X PROPFIND -H 'Depth: 1' -d '<propfind xmlns="DAV:"><prop><quota-available-bytes/><quota-used-bytes/></prop></propfind>'
  grep -q ">/q/<.*available-bytes>$((4 << 20))<.*used-bytes>$((6 << 20))<" body
}
# The deleted kept/f counts until the mount, which has seen it, releases its pin (Q6).
until_true 5 reports_usage || fail "$(cat body)"
expect 200 '/?quotas' && body_has '"bytes":{"limit":10485760,"used":6291456}' && body_has '"path":"/q"'
! grep -q foreign body || fail "a quota outside the token's directory is listed"
expect 200 / -H 'Accept: text/html' && body_has '6.0 MiB of 10.0 MiB<progress' && body_has '>12.0 MiB<'
chown root "$D/tree" && chmod 700 "$D/tree"
expect 200 / -H 'Accept: text/html' && body_has '>Folder<'
expect 403 '/tree/?quotas'

say "a race of two gateways"
head -c 4M 6 > ./4
expect 204 /q/g -X DELETE
first=$URL
gateway two
racers=()
for url in "$first" "$URL" "$first" "$URL" "$first" "$URL"; do
  URL=$url http "/q/${#racers[@]}" -T 4 -o /dev/null -w '%{http_code}\n' >> codes &
  racers+=($!)
done
wait "${racers[@]}"
stored=$(find "$D/q" -type f | wc -l)
same "$(grep -c 201 codes) $(grep -c 507 codes)" "$stored $((6 - stored))"
[ "$stored" -le 2 ] || fail "$stored files of 4 MiB are in a quota of 10"
fsck_clean

say "the last byte"
cat 6 4 > exact
for _ in 1 2 3 4; do # the order of an upload's concurrent writes varies
  rm -f "$D"/q/*
  expect 201 /q/ -T exact
done
over /q/more -X PUT -d x
