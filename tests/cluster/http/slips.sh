#!/bin/bash
# A request that is nearly right destroys nothing, and a token's directory cannot be swapped for a link.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
up --stores 1 --replicas 1 --mounts 1
ask keep / --days 1 --min-age 0 > /dev/null
make_home
gateway one
cd "$ROOT"
expect 201 /d -X MKCOL
for name in a b d/f; do expect 201 /$name -d $name; done
past=/.snap/$(date -u +%FT%T.%NZ)

say "a token's directory"
install -d -o 1500 "$D/public"
guest=$(ask token create 1500:1500 --path /home/public)
rmdir "$D/public" && ln -s . "$D/public"
TOKEN=$guest expect 403 /a
ends_with 1 "symbolic link" ask token create 1500:1500 --path /home/public/d

say "uploads"
expect 411 /a -X POST
expect 400 '/a?restor' -d ''
expect 400 /a -d x -H 'X-OC-Mtime: 9223372036854775807'
expect 403 /.unlisted.dfs-part -d x
touch "$D/.left.dfs-part" && expect 204 /.left.dfs-part -X DELETE
printf '%s\r\n' --B 'Content-Disposition: form-data; filename=a' '' half --Bmore '' rest --B-- > form
expect 400 / --data-binary @form -H 'Content-Type: multipart/form-data; boundary=B'

say "a slash names no file"
expect 404 /a/ -X DELETE
expect 404 /a/ -X MOVE -H 'Destination: /b'
expect 405 /new/ -X LOCK -d "$LOCKINFO"

say "sources and destinations"
expect 400 /a -X COPY -H 'Destination: /b?at=1h'
expect 502 /a -X MOVE -H 'Destination: http://other.example/b'
expect 201 /a -X COPY -H 'Host: files.example' -H 'Destination: https://me@Files.example:8443/proxied'
ln -s a "$D/alias" && expect 403 /alias -X MOVE -H 'Destination: /a'
ln -s d/f "$D/inner" && expect 403 /inner -X MOVE -H 'Destination: /d'
mkfifo "$D/fifo" && expect 403 /fifo -X COPY -H 'Destination: /d'
mkdir -m 744 "$D/closed" && expect 403 /closed -X COPY -H 'Destination: /d'

say "the past"
expect 200 "$past/a"
expect 201 "$past/a" -X COPY -H 'Destination: /old' -H "If-Match: $(field etag)"
expect 201 "$past/d" -X COPY -H 'Destination: /older'
expect 409 "$past/d" -X COPY -H 'Destination: /d'
expect 403 "$past/a" -X LOCK -d "$LOCKINFO"
expect 403 /d/.snap -X DELETE
for name in a b d/f; do same "$(cat "$D/$name")" $name; done

say "a resumable upload to a locked file"
expect 200 /b -X LOCK -d "$LOCKINFO"
tus=(-H 'Tus-Resumable: 1.0.0')
expect 201 /b -X POST "${tus[@]}" -H 'Upload-Length: 3' -H "If: ($(field lock-token))"
expect 204 "$(field location)" -X PATCH "${tus[@]}" -H 'Upload-Offset: 0' -H 'Content-Type: application/offset+octet-stream' -d new
same "$(cat "$D/b")" new

say "what fails in part names its members"
partly() { expect 207 "${@:2}" && body_has "<D:href>$1</D:href><D:status>HTTP/1.1 403"; }
install -d -o 1500 "$D/part" "$D/whole"
mkdir "$D/part/roots" && touch "$D/part/free" && install -m 600 /dev/null "$D/part/roots/a b"
partly /part/roots/a%20b /part -X COPY -H 'Destination: /half'
test -e "$D/half/free"
partly /part/roots/a%20b /part -X DELETE
test ! -e "$D/part/free"
for method in COPY MOVE; do partly /part/roots/a%20b /whole -X $method -H 'Destination: /part'; done
test -d "$D/whole"
expect 403 /part/roots/a%20b -X DELETE

say "the date that Windows sets is the mtime"
win32() { echo "<prop><Win32LastModifiedTime xmlns='urn:schemas-microsoft-com:'>$1</Win32LastModifiedTime></prop>"; }
dates() { expect 207 "$2" -X PROPPATCH -d "<propertyupdate xmlns='DAV:'><set>$(win32 "$3")</set></propertyupdate>" && body_has "1.1 $1"; }
for file in shared part/roots/shared; do install -m 666 /dev/null "$D/$file"; done
dates 200 /shared 'Fri, 02 Jan 1970 00:00:00 GMT'
dates 403 /part/roots/shared 'Fri, 02 Jan 1970 00:00:00 GMT'
dates 409 /shared yesterday
same "$(stat -c %Y "$D/shared")" 86400
touch -d 2020-05-15 "$D/shared"
expect 207 /shared -X PROPFIND -d "<propfind xmlns='DAV:'>$(win32 '')</propfind>" && body_has 'May 2020'
