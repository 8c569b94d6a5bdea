#!/bin/bash
# Attribute values of old files, and sizes of snapshots, are shown only to users who may read them.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/http.sh"
up --stores 1 --mounts 1 --replicas 1
admit_users
gateway one
TOKEN=$(ask token create 1002:1002)
cd "$M1"
mkdir d
echo old | tee d/{public,closed,deleted,replaced} > /dev/null
setfattr -n user.dav.properties -v '<p><k xmlns="urn:x">secret</k></p>' d d/*
snapshot create d s
moment=$(date -u +%FT%T.%NZ)
echo new > d/new
mv d/new d/replaced
chmod 600 d/{closed,deleted,replaced}
rm d/deleted
for old in d/.snap/s "d/.snap/$moment"; do
  say "$old"
  for name in . public; do ends_with 0 secret user 1002 getfattr -d "$old/$name"; done
  expect 207 "/$old/public" -X PROPFIND -H 'Depth: 0'
  body_has secret
  for name in closed deleted replaced; do
    ends_with 0 secret getfattr -d "$old/$name"
    ends_with 1 denied user 1002 getfattr -n user.dav.properties "$old/$name"
    equal "$(http "/$old/$name" -X PROPFIND -H 'Depth: 0' | grep -c secret)" 0
  done
done

say "directories that were private when the snapshot was taken"
mkdir -m 700 private
mkdir private/inner
touch private/inner/f
snapshot create private s
snapshot create private/inner s
chmod 755 private
equal "$(user_dfs 1002 snapshot ls --json | jq '.entries[].inodes' | xargs)" "4 0 0"
