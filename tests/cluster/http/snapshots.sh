#!/bin/bash
# Snapshots are listed, read, restored, created and removed over HTTP, within the token's directory and rights.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
up --stores 1 --replicas 1 --mounts 1
make_home
gateway one
cd "$ROOT"
expect 201 /d -X MKCOL
expect 201 /d/f -X PUT -d one
echo secret > "$M1/outside"
install -m 600 "$M1/outside" "$D/private"
ln -s ../outside "$D/link"
overwrite() { # TEXT: in place, with the same size and mtime
  touch -r "$D/d/f" stamp
  printf %s "$1" | dd of="$D/d/f" conv=notrunc status=none
  touch -r stamp "$D/d/f"
}
"$DFS" snapshot create "$M1" all
overwrite two
odd=a%20%26%3Cb%3E
expect 201 "/d/?create-snapshot=$odd" -X POST && same "$(field location)" "/d/.snap/$odd/"
overwrite new

say "reading"
for pair in /.snap/all/d/f:one /d/.snap/all/f:one '/d/f?at=all:one' "/d/.snap/$odd/f:two" "/d/f?at=$odd:two" /d/f:new; do
  expect 200 "${pair%:*}" && same "$(cat body)" "${pair#*:}"
  field etag >> etags
done
same "$(uniq etags | wc -l) $(sort -u etags | wc -l)" "3 3"
expect 200 "/d/?at=$odd" && body_has "\"/d/f?at=$odd\""
expect 200 '/d/?snapshots' && body_has '"heldBytes":null,"inherited":true,"name":"all"' && body_has "/d/.snap/$odd/"
expect 200 /d/.snap/ && body_has '"name":"all"'
expect 200 /d/.snap/ -L -H 'Accept: text/html' && body_has 'a &amp;&lt;b&gt;'
expect 207 /d/.snap/ -X PROPFIND -H 'Depth: 1' && body_has /d/.snap/all/
same "$(http '/d/?at=all&archive=tar' | tar -xO d/f) $(http "/d/.snap/$odd/?archive=tar" | tar -xO)" "one two"
expect 404 '/d/missing?at=all'
expect 400 '/d/f?at=none' && body_has 'no snapshot named none'
expect 400 '/d/f?at=..'

say "rights"
for path in '/private?at=all' /.snap/all/private '/link?at=all'; do expect 403 "$path"; done
for name in outside link; do expect 404 /.snap/all/$name; done
expect 403 /.snap/all/d/f -X PUT -d x
expect 403 /.snap/all -X DELETE
expect 403 '/?remove-snapshot=all' -X POST
expect 400 "/d/?snapshot=$odd" -X DELETE
expect 409 "/d/?create-snapshot=$odd" -X POST
for name in 2026-01-31 2h now; do expect 400 "/d/?create-snapshot=$name" -X POST; done
own=$TOKEN
for other in 1501:1501 '1500:1500 --read-only' '1500:1500 --no-history'; do
  read -ra words <<< "$other"
  TOKEN=$(ask token create "${words[@]}" --path /home)
  for query in create-snapshot=x "remove-snapshot=$odd"; do expect 403 "/d/?$query" -X POST; done
done
for query in snapshots at=all 'at=all&archive'; do expect 403 "/d/?$query"; done
for path in /.snap/all/d/f '/?archive&name=.snap'; do expect 404 "$path"; done
TOKEN=$(ask token create 1500:1500)
for path in /.snap/all/ '/?at=all' '/.snap/all/?archive=tar'; do
  expect 200 "$path"
  ! grep -qaF .dfs body || fail "$path shows /.dfs"
done
expect 403 /.snap/all/.dfs/tokens/
TOKEN=$own

say "restoring and removing"
expect 204 '/d/f?restore&at=all' -X POST && same "$(cat "$D/d/f")" one
expect 201 '/d/?create-snapshot=again' -X POST
overwrite bad
expect 204 '/d/.snap/again/f?restore' -X POST && same "$(cat "$D/d/f")" one
expect 204 "/d/?remove-snapshot=$odd" -X POST
expect 404 "/d/?remove-snapshot=$odd" -X POST
expect 404 "/d/.snap/$odd/f"

say "of a deleted directory"
expect 204 /d -X DELETE
expect 200 '/?snapshots' && body_has '"url":"/d/?at=again"'
expect 200 '/?snapshots' -H 'Accept: text/html' && body_has 'again (of the deleted folder /d)'
expect 200 '/d/?at=again' -H 'Accept: text/html' && body_has '<a href="/">All files'
TOKEN=$(ask token create 1501:1501 --path /home)
expect 400 '/d/f?at=again'
expect 404 '/d/?remove-snapshot=again' -X POST
TOKEN=$own
expect 204 '/d/?restore&at=again' -X POST && same "$(cat "$D/d/f")" one
expect 201 '/d/?create-snapshot=again' -X POST
expect 200 '/d/?snapshots' && body_has '"url":null'
older=$(jq '.entries[] | select(.directoryRemoved).snapshotId' body)
for status in 204 404; do expect $status "/d/?remove-snapshot=again&id=$older" -X POST; done
expect 200 /d/.snap/again/f
expect 204 '/d/?remove-snapshot=again' -X POST
expect 400 '/d/f?at=again'
