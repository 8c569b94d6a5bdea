#!/bin/bash
# Every way to replace a file keeps its owner, group, mode and access list.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
up --stores 1 --mounts 1 --replicas 1
ask keep / --min-age 0s > /dev/null
make_home
gateway http
chmod 755 "$ROOT"
umask 022
cd "$ROOT"
cp "$DFS" dfs
C=$(member nameservers address):/home
user() { as_uid 1500 ./dfs "$@"; }
mkdir -m 777 src to "$D/src" "$D/to"
setfacl -d -m u:9:rw to "$D/to"
echo new | tee src/f > "$D/src/f"
ln -s to/f "$D/link"
private() { rm -f "$1" && echo old > "$1" && chown 1000:1001 "$1" && setfacl --set "u::rw,g::-,o::-$2" "$1"; }
unchanged_by() { # FILE COMMAND...
  local before
  before=$(getfacl -np "$1")
  "${@:2}"
  same "${*:2}: $(cat "$1") $(getfacl -np "$1")" "${*:2}: new $before"
}
keeps() { private "$1" "$acl"; unchanged_by "$@"; }
tus() {
  expect 201 /to/f -X POST -H 'Tus-Resumable: 1.0.0' -H 'Upload-Length: 4'
  expect 204 "$(field location)" -X PATCH -T src/f -H 'Tus-Resumable: 1.0.0' -H 'Upload-Offset: 0' \
    -H 'Content-Type: application/offset+octet-stream'
}

for acl in "" ,u:1500:rw; do
  keeps "$D/to/f" ./dfs put src/f "$D/to"
  keeps "$D/to/f" ./dfs put - "$D/link" < src/f
  keeps "$D/to/f" ./dfs put -r --resume src "$D/to"
  keeps "$D/to/f" ./dfs cp -f "$D/src/f" "$D/to"
  keeps to/f ./dfs get "$D/src/f" to
  keeps to/f ./dfs get -r --resume "$D/src" to
done
say "by a user who may write it and does not own it"
keeps "$D/to/f" user put -p src/f "$C/to"
keeps "$D/to/f" user cp -p "$C/src/f" "$C/to"
keeps to/f user get -p "$C/src/f" to
keeps "$D/to/f" expect 204 /to/f -T src/f
keeps "$D/to/f" expect 201 /to/ -F file=@src/f
keeps "$D/to/f" expect 204 /src/f -X COPY -H 'Destination: /to/f'
keeps "$D/to/f" tus
expect 201 /saved.tmp -T src/f
keeps "$D/saved" expect 204 /saved.tmp -X MOVE -H 'Destination: /saved'

say "who may not write it is refused"
private to/f "" && private "$D/to/f" ""
ends_with 5 denied user put src/f "$C/to"
ends_with 5 denied user get "$C/src/f" to

say "nobody else reads it on its way"
{ until_true 20 compgen -G "$D/to/.f.*" && stat -c %a "$D"/to/.f.* > mode; } | ./dfs put - "$D/to/f"
same "$(cat mode)" 600

say "-p sets the mode and keeps the owner"
chmod 4750 src/f "$D/src/f"
./dfs put -p src/f "$D/to" && ./dfs get -p "$D/src/f" to
same "$(stat -c '%u:%g %a' to/f "$D/to/f" | uniq)" "1000:1001 750"

say "a restore over a file that became read-only, or another user's"
for owner in 0 1000; do
  echo new > "$D/r$owner" && sync "$D/r$owner"
  at=$(date +@%s.%N)
  echo old > "$D/r$owner" && chown $owner "$D/r$owner" && setfacl --set u::r,u:9:r,g::-,o::- "$D/r$owner"
  unchanged_by "$D/r$owner" ./dfs restore "$D/r$owner" --at "$at"
done
same "$(find to "$D" -name '*.dfs-part')" ""
