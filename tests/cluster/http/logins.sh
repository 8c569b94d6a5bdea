#!/bin/bash
# A login is valid at every gateway until its logout or the end of its token, and only for the gateway's own pages. Users' tokens never
# exceed their parents (token_model.py). Both survive a failover and a restored backup.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
up --stores 1 --mounts 1 --replicas 1
cd "$ROOT"
umask 022
make_home
mkdir -p "$D/a/b" && mkdir -m 700 "$D/closed" "$D/closed/inner"
ln -s a "$D/link"
gateway two
other=$URL
gateway one
log_in() { TOKEN='' expect 303 /.dfs/login -d "token=$1" "${@:2}" && field set-cookie | cut -d ';' -f 1; }
with() { TOKEN='' expect "${@:2}" -b "$1"; } # COOKIE STATUS PATH CURL-OPTION...
derive() { expect 201 /.dfs/tokens -d "$1" && jq -r .token body; }
navigation=(-H 'Sec-Fetch-Mode: navigate' -H 'Sec-Fetch-Dest: document' -H 'Accept: text/html')

say "cookies"
with dfs-login=login_0123456789abcdef 303 /.dfs/logout -d ''
[ ! -e "$M1/.dfs/logins" ] || fail "a logout without a login has written to the cluster"
TOKEN='' expect 401 / && same "$(field www-authenticate)" 'Basic realm="DFS"'
TOKEN='' expect 401 / "${navigation[@]}" && same "$(field www-authenticate)" ''
TOKEN='' expect 401 '/?basic' "${navigation[@]}" && same "$(field www-authenticate)" 'Basic realm="DFS"'
cookie=$(log_in "$TOKEN")
same "$(field set-cookie)" "$cookie; Path=/; Max-Age=2592000; HttpOnly; SameSite=Lax"
[[ $(ls -lR "$M1/.dfs") != *"${cookie: -32}"* ]] || fail "the cluster holds a secret"
for wrong in '' dfs_0 "${cookie#*=}"; do expect 401 /.dfs/login -d "token=$wrong"; done
for path in /file /.dfs/tokens /.dfs/login /.dfs/logout; do with "$cookie" 403 $path -d "token=$TOKEN" -H "Origin: $other"; done
with "$cookie" 403 /file -d text
with "$cookie" 405 /.dfs/logout
with "$cookie" 201 /metrics -d text -H "Origin: $URL"
with "$cookie" 403 /metrics -H 'Sec-Fetch-Site: same-site'
with "$cookie" 200 /metrics -H 'Sec-Fetch-Site: cross-site' "${navigation[@]}" && same "$(< body)" text
record=$(echo "$M1"/.dfs/logins/*)
ln -sfn "$(readlink "$record" | sed 's/expires=[0-9]*/expires=1/')" "$record"
with "$cookie" 401 /

say "bad requests for tokens"
for form in path=.. path=a/../.. readonly=yes write=0 for=90 for=0d "label=$(printf %065d 0)" '{"write":false}'; do expect 400 /.dfs/tokens -d "$form"; done
for path in link closed/inner; do expect 403 /.dfs/tokens -d path=$path; done
for path in none metrics; do expect 404 /.dfs/tokens -d path=$path; done
"$DFS" snapshot create "$D" monday > /dev/null
TOKEN=$(derive history=no) expect 404 /.dfs/tokens -d path=.snap/monday

say "the model, and bounds"
python3 "$here/http/token_model.py" "$DFS" "$M1" "$URL" "$other"

say "a revocation that is cut short after it has removed the parent's record"
parent=$(derive label=parent)
child=$(TOKEN=$parent derive label=child)
ended=$(log_in "$child")
hash_of() { printf %s "$1" | sha256sum | cut -c -64; }
rm "$M1/.dfs/tokens/$(hash_of "$parent")"
TOKEN=$child expect 401 /
with "$ended" 401 /
kept=$(log_in "$(derive path=a)") left=$(log_in "$TOKEN")
with "$left" 303 /.dfs/logout -d ''
all_hold() {
  TOKEN='' until_true 60 answers 200 /b/ -b "$kept" || fail "the login is lost"
  for cookie in "$left" "$ended"; do with "$cookie" 401 /; done
}

say "a new leader and a new gateway"
disown "$GATEWAY"
kill -9 "$GATEWAY"
restart_leader
gateway three
all_hold
is_swept() { [[ $(ls -lR "$M1/.dfs" 2>&1) != *"$(hash_of "$child")"* ]]; }
until_true 60 is_swept || fail "the records of an orphaned token stay"

say "a restored backup"
ask dump names.dump > /dev/null
dev down > /dev/null
rm -r c/name?
load_backup names.dump --data c/name1 --yes > /dev/null
up
gateway four
all_hold

say "behind TLS, and with visitors"
gateway five --proxy 127.0.0.1 --anonymous nobody
cookie=$(log_in "$TOKEN")
[[ $(field set-cookie) = __Host-*'; Secure' ]] || fail "$(field set-cookie)"
with "$cookie" 200 /a/b/
TOKEN='' expect 401 /.dfs/tokens -d ''

say "a directory that is gone"
gateway six --anonymous nobody --anonymous-path /home/a
mv "$D" "$D.moved"
expect 404 / && body_has "this token's directory was renamed or removed"
TOKEN='' expect 404 / && body_has 'for visitors was renamed or removed'
touch "$D"
expect 404 /new -T /dev/null && body_has 'renamed or removed'
