#!/bin/bash
# The gateway as curl sees it: uploads, downloads, listings, names as bytes, rights, tokens, TLS, and requests that are malformed.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
up --stores 2 --replicas 2 --mounts 1
make_home
gateway one
cd "$ROOT"
head -c 9000001 /dev/urandom > big
printf 0123456789 > small
: > empty

say "uploads and downloads"
for file in big small empty; do
  expect 201 / -T $file
  etag=$(field etag)
  cmp $file "$D/$file"
  expect 200 /$file && cmp $file body
  expect 304 /$file -H "If-None-Match: $etag"
  expect 200 /$file -I && same "$(field content-length)" "$(stat -c %s $file)"
done
same "$(stat -c '%u %g %a' "$D/big")" "1500 1500 644"
expect 201 /chunked -T - < big && cmp big "$D/chunked"
expect 201 /raw --data-binary @big -H 'X-OC-Mtime: 1000000000' && cmp big "$D/raw"
same "$(stat -c %Y "$D/raw")" 1000000000
expect 409 /d/f -T small
expect 201 /d -X MKCOL
expect 405 /d -T small
expect 201 /d/ -F note=text -F file=@big -F file=@empty -F 'file=@small;filename=page.html'
cmp big "$D/d/big"
cmp empty "$D/d/empty"
expect 200 /d/page.html && same "$(field content-security-policy) $(field content-disposition)" "sandbox attachment; filename*=UTF-8''page.html"
expect 400 /d/ -F 'file=@small;filename=../x'
expect 302 /d -H 'Accept: text/html'
expect 200 /d/ -H 'Accept: text/html' && body_has page.html

say "ranges and conditions"
expect 206 /big -r 1000-5000999 && cmp -i 1000:0 -n 5000000 big body
expect 206 /small -r 1-2,-3 && body_has 'bytes 7-9/10' && body_has 789
expect 416 /small -r 10-
expect 200 /small -r 1-2 -H 'If-Range: "other"'
etag=$(field etag)
expect 412 /small -T big -H 'If-None-Match: *'
setfacl -m u:7:r,o::- "$D/small"
setfattr -n user.colour -v red "$D/small"
before=$(getfattr --absolute-names -d -m - "$D/small")
expect 204 /small -T small -H "If-Match: $etag"
expect 412 /small -X DELETE -H "If-Match: $etag"
same "$(getfattr --absolute-names -d -m - "$D/small")" "$before"
{ flock 9 && expect 423 /small -T big; } 9< "$D/small"

say "names, large directories, broken and malformed requests"
for check in names listing broken malformed; do clients $check "$URL" "$D"; done

say "rights"
echo secret | tee "$M1/outside" > "$D/roots"
chmod 600 "$D/roots"
expect 403 /roots
setfacl -m g:1600:r "$D/roots"
expect 200 /roots
expect 403 /roots -T small
ln -s ../outside "$D/out" && expect 403 /out
ln -s d "$D/in" && expect 200 /in/big
expect 403 /in/big -X MOVE -H 'Destination: /d'
for path in /../outside /%2e%2e/outside /..%2Foutside /a%00 /%zz; do expect 400 $path; done
expect 400 /small -X COPY -H "Destination: $URL/../copy"
expect 403 /small -X DELETE -H 'Origin: http://other.example'
expect 403 '/small?at=1h' -X DELETE
expect 403 / -X DELETE
expect 204 /in/ -X DELETE && test -e "$D/d/big"
expect 204 /d/ -X DELETE && test ! -e "$D/d"
expect 200 /.dfs/ && body_has store1
expect 200 /.dfs/status && body_has '"health"'
! grep -q / body || fail "the status tells a path: $(grep / body)"
TOKEN=$(status_token) expect 200 /metrics && body_has 'dfs_http_requests_total{status="201"}'
expect 201 /metrics -T small
expect 200 /metrics && cmp small body

say "the past"
ask keep / --days 1 --min-age 0 > /dev/null
of_last() { python3 -c "import json; print(json.load(open('body'))['entries'][-1]['$1'])"; }
expect 201 /p -X MKCOL
expect 201 /p/f -T big && etag=$(field etag)
expect 204 /p/f -T small
expect 200 '/p/f?versions' && at=$(of_last at)
expect 200 "/p/f?at=$at" -H "If-Match: $etag" && cmp big body
expect 200 "/p/?at=$at" && same "$(of_last size) $(of_last url) $(of_last etag)" "9000001 /p/f?at=$at $etag"
expect 400 '/p/f?at=never'
expect 403 "/out?at=$at"
expect 403 "/.snap/$at/p/f" -T small
expect 204 "/p/f?restore&at=$at" -X POST && cmp big "$D/p/f"
expect 204 /p -X DELETE
expect 200 '/?deleted' && body_has '"name":"p"'
expect 303 '/p?restore' -X POST -H 'Accept: text/html' && cmp big "$D/p/f"

say "tokens"
TOKEN='' expect 401 /small
TOKEN=wrong expect 401 /new -T big
ends_with 2 "root" ask token create root
ends_with 4 "/nowhere" ask token create nobody --path /nowhere
brief=$(ask token create nobody --read-only --for 1s)
reader=$("$DFS" token create 1500:1500 "$D" --read-only)
TOKEN='' expect 200 /small -H "Authorization: Bearer $reader"
TOKEN=$reader expect 403 /small -X DELETE
ask token revoke "$(ask token ls | awk '$3 == "read" && $6 == "/home" { print $1 }')"
TOKEN=$reader expect 401 /small
TOKEN=$brief until_true 5 answers 401 / || fail "a token outlives its time"
[[ $(ls -lR "$M1/.dfs") != *"${TOKEN#dfs_}"* ]] || fail "the cluster holds a secret"

say "ordinary users"
chmod 755 "$ROOT" && chmod 777 "$M1"
cp "$DFS" dfs
as_user() { as_uid 1500 "$@"; }
make_token() { as_user ./dfs token create "$1" --nameserver "$(member nameservers address)"; }
ends_with 1 denied as_user ln -s forged "$M1/.dfs/tokens/x"
ends_with 5 "only root and the owner" make_token 1500:1500
chown 1500 "$M1"
ends_with 5 "only root" make_token 1501:1501
whole=$(make_token 1500:1500,1600)
TOKEN=$whole expect 403 /home/roots # it has not got the group that it asked for
ln -s . "$M1/top"
TOKEN=$whole expect 403 /top/.dfs/tokens/
TOKEN=$whole expect 403 /top/.dfs -X MOVE -H 'Destination: /mine'
chown 1500 "$M1/.dfs"
expect 500 /small
chown 0 "$M1/.dfs"

say "TLS, a Unix socket, no token"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1 \
  -keyout key -out cert 2> /dev/null
ends_with 1 "belong together" ask serve http --listen 127.0.0.1:0 --cert cert
gateway tls --cert cert --key key
expect 201 /secure -T big --cacert cert
expect 200 /secure --cacert cert && cmp big body
expect 409 /no/place -T big --cacert cert -H Expect: --limit-rate 100k -m 20
gateway open --listen "unix:$ROOT/socket" --anonymous nobody --anonymous-read-only "$D"
URL=http://localhost
TOKEN='' expect 200 /big --unix-socket socket
TOKEN='' expect 401 /big --unix-socket socket -X DELETE
expect 204 /big --unix-socket socket -X DELETE
