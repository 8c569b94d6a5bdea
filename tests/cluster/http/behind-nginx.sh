#!/bin/bash
# The nginx configuration of docs/http.md passes uploads, odd names and logins. An archive that breaks off fails at the client, also with
# nginx's default of HTTP/1.0.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
. "$here/lib/nginx.sh"
up --stores 2 --replicas 2 --mounts 1
make_home
mkdir "$D/large" "$D/small"
truncate -s 20M "$D"/large/{1..100}
head -c 3M /dev/urandom > "$D/small/f"
"$DFS" sync "$M1"

start() { # SED-SCRIPT
  gateway http --proxy 127.0.0.1
  start_nginx "$1"
  until_true 30 answers 200 / 2> /dev/null || fail "the gateway does not answer"
}
breaks_off() { # COMMAND...: while a download runs
  rm -f "$ROOT/part"
  http '/large/?archive=tar' -f --limit-rate 50M -o "$ROOT/part" 2> /dev/null &
  local download=$!
  until_true 20 test -s "$ROOT/part" || fail "the download does not start"
  "$@"
  if wait $download; then fail "$*: $(stat -c %s "$ROOT/part") bytes pass for the whole archive"; fi
}

say "as documented"
start ''
expect 201 '/a%20b%3F%25%FF' -T "$D/small/f"
expect 201 '/a%20b%3F%25%FF' -X MOVE -H "Destination: $URL/moved"
cmp "$D/moved" "$D/small/f"
form=token=$TOKEN
TOKEN='' expect 303 /.dfs/login -d "$form" -H "Origin: $URL"
[[ $(field set-cookie) = *Secure* ]] || fail "the cookie may travel in the clear"
TOKEN=dfs_wrong expect 401 / -H 'X-Forwarded-For: 10.9.9.9'
grep -q 'audit: refused a login from 127.0.0.1 through 127.0.0.1' "$ROOT/c/log/http.log" || fail "the failed login is not in the log"
if grep dfs_wrong "$ROOT/c/log/http.log"; then fail "the log has the token"; fi
breaks_off kill -9 "$GATEWAY"

say "with HTTP/1.0"
start /proxy_http_version/d
http '/small/?archive=tar' -f --limit-rate 5M | tar -xO small/f | cmp - "$D/small/f"
breaks_off "$DFS" token revoke --user 1500:1500,1600 --root "$ROOT/c"
make_home
breaks_off kill -9 "$GATEWAY"
start /proxy_http_version/d
breaks_off kill "$GATEWAY"
