#!/bin/bash
# Only a token from --admin shows load and edits quotas, schedules and limits. It reads no more files than its user, whom the audit log names.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
. "$here/lib/quota.sh"
up --closed --stores 1 --mounts 1 --replicas 1
admit_users
cd "$ROOT"
install -d -m 700 -o 1502 "$M1/home/bob" "$M1/home/bob/inner"
ln -s bob "$M1/home/link"
chown 1501 "$M1"
mount_restricted /home
ends_with 2 'whole cluster' ask token create 1500:1500 --admin --path /home
ends_with 5 'restricted client' env DFS_KEYS="$ROOT/restricted.keys" "$DFS" token create 1500:1500 --admin --nameserver "$(member nameservers address)"
TOKEN=$(ask token create 1500:1500 --admin) viewer=$(ask token create 1500:1500 --admin --read-only) owner=$(ask token create 1501:1501)
ends_with 0 write,admin ask token ls
gateway two
other=$URL
gateway one
audited() { until_true 20 grep -rqa "audit: .* uid $1, outcome ok: $2" c/log || fail "no audit line '$2': $(grep -rha audit: c/log)"; }
has() { answers 200 "$1" && jq -e "$2" body > /dev/null; } # PATH CONDITION
holds() { has "$@" || fail "$*: $(cat body)"; }

say "tokens"
TOKEN=$owner expect 403 /.dfs/tokens -d admin=yes
expect 201 /.dfs/tokens -d label=plain
id=$(jq -r .id body) plain=$(jq -r .token body)
for token in "$owner" "$plain" "$viewer"; do
  for path in '/home/?set-quota&bytes=1G' '/home/?set-schedule&every=1h&keep=1' '/.dfs/limits?user=1502&ops=1'; do
    TOKEN=$token expect 403 "$path" -d ''
  done
  [ "$token" = "$viewer" ] || for path in /.dfs/load /.dfs/limits '/home/?settings' '/home/bob/?quotas'; do TOKEN=$token expect 403 "$path"; done
done
expect 204 "/.dfs/tokens/$id" -X DELETE
audited 1500 "create the token $id: .*label=plain"
audited 1500 "revoke the token $id"
for path in /home/bob/ '/home/bob/?find=i' '/home/bob/?archive'; do expect 403 "$path"; done

say "no other site can use an administrator's login, and names stay text"
expect 303 /.dfs/login -d "token=$TOKEN"
cookie=$(field set-cookie | cut -d ';' -f 1)
for request in 'POST /home/?'{set-quota,set-schedule,restore,create-snapshot,remove-snapshot,archive} 'POST /.dfs/'{limits,tokens} \
  "DELETE /.dfs/tokens/$id" 'PATCH /.dfs/uploads/1' {POST,PUT,DELETE,MKCOL,COPY,MOVE,PROPPATCH,LOCK,UNLOCK}' /home/'; do
  for header in "Origin: $other" 'Origin: null' 'Sec-Fetch-Site: same-site' Origin:; do
    TOKEN='' expect 403 "${request#* }" -X "${request% *}" -b "$cookie" -H "$header"
    grep -q 'another site\|header Origin' body || fail "$request, $header: $(cat body)"
  done
done
expect 201 /.dfs/tokens -d label=a%0A%1Bb
audited 1500 'create the token .*label=a%0A%1Bb'
ends_with 0 'a\\x0a\\x1bb' ask token ls

say "quotas"
inner=/home/bob/inner
expect 204 "$inner?set-quota" -d bytes=1+GiB
expect 204 "$inner?set-quota" -d inodes=2k -d bytes=
audited 1500 "set a quota of 1073741824 bytes and 2000 inodes on $inner"
TOKEN=$viewer holds '/?quotas' '.entries[0].inodes.limit == 2000'
for n in {1001..1010}; do
  http "$inner?set-quota&inodes=$n" -f -d '' --parallel --parallel-immediate --no-progress-meter "$other$inner?set-quota&bytes=${n}M"
  holds "$inner?settings" ".inodes.limit == $n and .bytes.limit == $n * $MIB"
done
for form in '' bytes=0 bytes=-1 bytes=9E inodes=1.5 size=1G; do expect 400 "$inner?set-quota" -d "$form"; done
expect 409 '/home/link/inner?set-quota' -d bytes=1G
expect 403 '/.dfs/?set-quota' -d bytes=1G
for query in set-quota schedule; do expect 400 "/home/?$query" -X DELETE; done
expect 204 "$inner?set-quota" -d bytes=none -d inodes=none
holds '/?quotas' '.entries == []'

say "schedules"
expect 204 "$inner?set-schedule" -d every=1d -d keep=010
audited 1500 "keep 10 snapshots every 1d of $inner"
holds "$inner?settings" '.schedules[0] | .everySec == 86400 and .keep == 10'
for form in every=1d 'every=60&keep=1' 'every=1d&keep=0' 'every=1d&keep=4294967297'; do expect 400 "$inner?set-schedule" -d "$form"; done
expect 204 "$inner?set-schedule" -d every=24h -d keep=none
holds "$inner?settings" '.schedules == []'

say "load"
touch busy
while [ -e busy ]; do user 1502 touch restricted/bob/file; sleep 0.1; done &
TOKEN=$viewer until_true 60 has /.dfs/load 'any(.rows[]; .uid == 1502 and .machine == "restricted")' || fail "$(cat body)"
rm busy
expect 400 '/.dfs/load?by=colour'

say "limits"
expect 204 /.dfs/limits -d 'user=nobody&ops=500&write=20M&for=2h'
expect 204 /.dfs/limits -d 'machine=restricted&read=1M'
audited 1500 '.*500 ops/s'
restart_leader
until_true 60 has /.dfs/limits '.limits | length == 2 and .[0].uid == 65534 and .[0].expires != null' || fail "$(cat body)"
same "$(jq -S .limits body)" "$(ask limit ls --json | jq -S .limits)"
for form in user=1502 ops=5 'user=1502&machine=a&ops=5' 'user=no-such-user&ops=5' 'user=1502&ops=0'; do expect 400 /.dfs/limits -d "$form"; done
expect 204 /.dfs/limits -d 'user=65534&ops=none'
holds /.dfs/limits '[.limits[].machine] == ["restricted"]'

say "each form of the pages is bound to the token that it was made for"
expect 204 '/home/?set-schedule' -d every=1d -d keep=1
chown 1500 "$M1/home" # or its page has no form for uploads
expect 303 /.dfs/login -d "token=$(ask token create 1500:1500 --admin)"
later=$(field set-cookie | cut -d ';' -f 1)
browser=(-d '' -H 'Sec-Fetch-Site: same-origin' -H 'Sec-Fetch-Mode: navigate' -H 'Sec-Fetch-Dest: document')
for path in /home/ '/home/?settings' /.dfs/load /.dfs/tokens; do
  TOKEN='' expect 200 "$path" -b "$cookie" -H 'Accept: text/html'
  grep -o 'method="post"[^>]*' body | sed 's/.*action="\([^"]*\)".*/\1/; s/&amp;/\&/g'
done > actions
same "$(sort -u actions | wc -l)" 7
while read -r action; do
  TOKEN='' expect 409 "$action" -b "$later" "${browser[@]}" && body_has 'your login has changed'
  TOKEN='' answers 409 "$action" -b "$later" -d '' -H "Origin: $URL" || fail "$action passes without Sec-Fetch headers"
done < <(sort -u actions)
TOKEN='' expect 303 "$(grep -m 1 logout actions)" "${browser[@]}"

say "a directory's own quota and that for each subdirectory are separate"
expect 204 '/home/?set-quota' -d bytes=1M -d each=yes
for bytes in 1G none; do
  expect 204 '/home/?set-quota' -d bytes=$bytes
  holds '/home/?settings' '.each.bytes == 1048576'
done
until_true 60 has '/home/bob/?settings' '.bytes.limit == 1048576' || fail "$(cat body)"
expect 409 '/home/bob/?set-quota' -d bytes=none

say "a quota without a unit"
expect 204 '/home/?set-quota' -d bytes=100
[[ $(field dfs-warning) = *no%20unit* ]] || fail "no warning"
expect 204 '/home/?set-quota' -d bytes=100G
same "$(field dfs-warning)" ''

say "locks"
TOKEN=$owner expect 403 /.dfs/locks
holds /.dfs/locks '.locks == []'
exec {lock}> "$M1/home/bob/<job>"
flock "$lock"
until_true 20 has /.dfs/locks '[.locks[].path] == ["/home/bob/<job>"]' || fail "$(cat body)"
same "$(cat body)" "$(ask locks --json)"
expect 200 /.dfs/locks -H 'Accept: text/html' && body_has '/home/bob/&lt;job&gt;'
exec {lock}>&-
