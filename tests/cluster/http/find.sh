#!/bin/bash
# ?find finds what find(1) finds for the same user in a seeded tree, stays inside the token's directory, and says when it stops early.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
. "$here/lib/quota.sh"
up --stores 1 --mounts 1 --replicas 1
admit_users
cd "$ROOT"
make_home
RANDOM=${DFS_SEED:-1}
folders=("$D") modes=(755 755 755 700 711) words=(Report 'a b+c' '<b>&' Übung)
for i in $(seq 30); do
  folders+=("${folders[RANDOM % i]}/${words[RANDOM % 4]}$i")
  install -d -m "${modes[RANDOM % 5]}" -o $((1500 + RANDOM % 2)) "${folders[i]}"
  touch "${folders[i]}/${words[RANDOM % 4]}.pdf"
done
touch "$M1/report-outside"
ln -s .. "$D/up"
ln -s . "$D/report-loop"
gateway one
found() { # TEXT CURL-OPTION...
  expect 200 / -G --data-urlencode "find=$1" "${@:2}"
  printf '%b\n' "$(jq -r '.entries[].url' body | sed 's,?at=.*,,; s,/$,,; s/%/\\x/g')" | sort
}
for uid in 1501 1500; do
  TOKEN=$(ask token create $uid:$uid --path /home 2> /dev/null)
  for text in report ' b+' '>&' übung '*.PDF'; do
    same "$(found "$text")" "$(user $uid find "$D" -iname "*$text*" -printf '/%P\n' 2> /dev/null | sort)"
  done
done
same "$(TOKEN=$(ask token create 1500:1500 --read-only) found .dfs)" ''

say "composed and decomposed accents"
composed=$'caf\xc3\xa9' decomposed=$'cafe\xcc\x81'
touch "$D/$composed" "$D/$decomposed" "$D/cafe"
for text in "$composed" "$decomposed" $'C*E\xcc\x81' $'*\xc3\x89'; do
  same "$(found "$text")" "$(printf '/%s\n' "$composed" "$decomposed" | sort)"
done
for text in "$composed" "$decomposed"; do
  expect 200 / -G --data-urlencode "filter=$text" -H 'Accept: text/html' && body_has '2 names match'
done

say "in a snapshot"
before=$(found '*.pdf')
"$DFS" snapshot create "$D" monday > /dev/null
touch "$D"/{1..500}.new.pdf
same "$(found '*.pdf' -d at=monday)" "$before"
same "$(found '*.pdf' -d at-hex=6d6f6e646179)" "$before"
TOKEN=$(ask token create 1500:1500 --path /home --no-history) expect 403 '/?find=a&at-hex=6d6f6e646179'
expect 400 '/?find=a&at-hex=monday'

say "bounds and mistakes"
same "$(found .new | wc -l) $(jq .more body)" '500 null'
same "$(found .pdf | wc -l) $(jq .more body)" '500 true'
expect 400 '/?find'
expect 409 '/1.new.pdf?find=a'
expect 400 '/1.new.pdf?find=a' -X DELETE
