#!/bin/bash
# However a file gets into a directory, it has the replicas of that directory's policy: by mv, cp, put, a restore, a rollback, the gateway
# or a mirror. So all that has left a single-replica directory survives the loss of a disk.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/mirror.sh"
. "$here/lib/http.sh"
up --closed --stores 3 --mounts 1 --replicas 2
admit_users
without_ssh
DATA=$ROOT/data.bin
fill "$DATA" 5
policy() { "$DFS" policy set "$1" --replicas "$2" --yes > /dev/null; }
no_policy() { "$DFS" policy rm "$1" --yes > /dev/null; }
has() { # REPLICAS FILE...: each has the contents of $DATA, and so many replicas of every block
  local file counts
  for file in "${@:2}"; do
    cmp "$DATA" "$file"
    sync "$file"
    counts=$("$DFS" where --json "$file" | jq -c '[.blocks[].copies | length] | unique')
    [ "$counts" = "[$1]" ] || fail "line ${BASH_LINENO[0]}: $file has $counts replicas, not $1"
  done
}
keyed_dfs() { as_uid 1500 "$ROOT/dfs" "$@" --nameserver "$(name_servers address | paste -sd ,)"; } # for verbs without a deputy
links() { stat -c %h "$@" | xargs; }
inodes() { find "$1" -printf '%p %i\n' | sort; }
no_parts() { equal "$(find . -name '*.dfs-part')" ""; }
make_home
cd "$D"
install -d -o 1500 -g 1500 scratch safe
policy scratch 1
"$DFS" keep . --min-age 0s > /dev/null

say "through a mount"
for way in scratch:safe:2 safe:scratch:1; do
  IFS=: read -r from to replicas <<< "$way"
  cp "$DATA" "$from/source"
  ends_with 1 cross-device ln "$from/source" "$to/linked"
  user 1500 cp --reflink=auto "$from/source" "$to/cloned"
  mv "$from/source" "$to/moved"
  has "$replicas" "$to"/{cloned,moved}
done

say "dfs cp, put and mv"
keyed_dfs cp /home/{scratch/moved,safe/copied}
keyed_dfs put "$DATA" /home/scratch/put
keyed_dfs mv /home/{scratch,safe}/put
"$DFS" put --resume "$DATA" scratch/put
"$DFS" mv safe/moved scratch/back
has 2 safe/{copied,put}
has 1 scratch/{put,back}
"$DFS" mv -n scratch/put safe/put
ends_with 0 moved "$DFS" mv -v scratch/back safe/put
equal "$(echo scratch/*)" "scratch/cloned scratch/moved scratch/put"
has 2 safe/put

say "dfs mv keeps attributes, hard links and inner policies"
user 1500 sh -ec "mkdir -p scratch/tree/db scratch/tree/closed; cd scratch/tree; cp $DATA closed/f; ln closed/f link; ln -s link symbolic
  mkfifo fifo; truncate -s 1G sparse; setfattr -n user.mark -v 1 link closed; setfacl -m u:7:r link; chmod 555 closed"
policy scratch/tree/db 3
cp "$DATA" scratch/tree/db/f
describe() { (cd "$1" && find . -printf '%p %y %m %U %G %n %s %T@ %l\n' | sort && getfattr -d -m - link closed); }
before=$(describe scratch/tree)
keyed_dfs mv /home/{scratch/tree,safe}
equal "$(describe safe/tree)" "$before"
[ ! -e scratch/tree ] || fail "the source is still there"
has 2 safe/tree/link
has 3 safe/tree/db/f
before=$(inodes safe/tree/db)
"$DFS" mv safe/tree/db scratch/db && "$DFS" mv scratch/db safe/tree/db
equal "$(inodes safe/tree/db)" "$before"

say "a dfs mv that fails changes nothing"
user 1500 sh -ec "mkdir -p scratch/mixed safe/taken/full; cp $DATA scratch/mixed/f"
install -m 600 /dev/null scratch/mixed/secret
before=$(inodes scratch)
ends_with 5 'nothing was moved' keyed_dfs mv /home/{scratch/mixed,safe}
ends_with 1 'not empty' "$DFS" mv -T scratch/mixed safe/taken
quota safe/taken 1M
exceeds "$DFS" mv scratch/mixed/f safe/taken
equal "$(inodes scratch) $(echo safe/taken/* safe/mixed*)" "$before safe/taken/full safe/mixed*"
no_parts

say "a restored directory has its policy before its files"
user 1500 mkdir -p project/{db,tmp}
cp "$DATA" project/f
ln project/f project/db/one && ln project/f project/db/two
snapshot create project linked
rm project/db/*
policy project/db 3
policy project/tmp 1
for name in db tmp; do install -o 1500 -g 1500 "$DATA" project/$name/f; done
snapshot create project s
rm -r project/{db,tmp}
ends_with 0 'storage policy (replicas 3, class auto) would be restored' "$DFS" snapshot restore project s --dry-run
ends_with 0 'storage policy (replicas 3, class auto) is restored' "$DFS" snapshot restore project s
has 3 project/db/f
has 1 project/tmp/f
rm -r project/db
ends_with 0 'policy.* is restored' "$DFS" restore project/db --at s
has 3 project/db/f
rm -r project/db
ends_with 0 'policy.* is restored' "$DFS" trash restore project/db
has 3 project/db/f
"$DFS" snapshot restore project s --to safe/clone > /dev/null
"$DFS" restore project/tmp/f --at s --to safe/restored > /dev/null
has 2 safe/clone/{db,tmp}/f safe/restored
rm -r project/tmp
ends_with 0 'policy.* is gone.*an administrator' user_dfs 1500 trash restore project/tmp
has 2 project/tmp/f
mkdir -p outer/inner
policy outer 3
snapshot create outer/inner s
rm -r outer
ends_with 0 'without their former storage policies' "$DFS" snapshot restore outer/inner s

say "hard links between policies come back as copies"
rm -r project/{f,db}
"$DFS" restore project --at linked &> /dev/null
equal "$(links project/{f,db/one,db/two})" "1 2 2"
has 3 project/db/one
rm -r project/{f,db}
snapshot restore project linked 2> /dev/null
equal "$(links project/{f,db/one,db/two})" "1 2 2"
has 3 project/db/one
has 2 project/f
equal "$(fields '.restored, .removed' snapshot restore project linked)" "0 0"

say "the gateway"
resumable() { # PATH [COMMAND...]: which runs when the upload has begun
  local tus=(-H 'Tus-Resumable: 1.0.0') upload
  expect 201 "$1" "${tus[@]}" -X POST -H "Upload-Length: $((5 * MIB))"
  upload=$(field location)
  "${@:2}"
  expect 204 "$upload" "${tus[@]}" -X PATCH -H 'Content-Type: application/offset+octet-stream' -H 'Upload-Offset: 0' -T "$DATA"
  equal "$(stat -c '%u %h' ".$1")" "1500 1"
}
gateway one
user 1500 mkdir -p scratch/web safe/web/old changing
expect 201 /scratch/web/put -T "$DATA"
resumable /scratch/web/resumed
has 1 scratch/web/{put,resumed}
resumable /changing/raised policy changing 3
has 3 changing/raised
resumable /changing/lowered no_policy changing
has 2 changing/lowered
expect 201 /scratch/web/put -X COPY -H 'Destination: /safe/web-copy'
expect 412 /scratch/web -X MOVE -H 'Destination: /safe/web' -H 'Overwrite: F'
expect 204 /scratch/web -X MOVE -H 'Destination: /safe/web'
equal "$(echo safe/web/* scratch/web*)" "safe/web/put safe/web/resumed scratch/web*"
has 2 safe/web/{put,resumed} safe/web-copy
expect 201 /safe/web/put -X MOVE -H 'Destination: /scratch/web-file'
has 1 scratch/web-file
expect 204 /project/db -X DELETE
chown 1500 "$M1" # which makes an administrator
expect 204 '/project/db?restore' -X POST
chown 0 "$M1"
has 3 project/db/one
expect 204 /project/db -X DELETE
expect 204 '/project/db?restore' -X POST
field dfs-warning | grep -q 'policy.*gone' || fail "no warning: $(cat "$ROOT/head")"
has 2 project/db/one
no_parts

say "a mirror follows its own policies"
cd "$M1"
mkdir -p source/{tmp/tree,kept}
for name in f tree/f; do cp "$DATA" source/tmp/$name; done
mkdir mirror
policy mirror 3
"$DFS" mirror add "$(url "$M1/source")" mirror --no-timer -q
mv source/tmp/f source/tmp/renamed
"$DFS" mirror sync mirror -q
has 3 mirror/tmp/{renamed,tree/f}
policy mirror/tmp 1
cp "$DATA" source/tmp/tree/new
cp "$DATA" source/tmp/new
"$DFS" mirror sync mirror -q
has 1 mirror/tmp/{new,tree/new}
mv source/tmp/{new,tree} source/kept
cp "$DATA" source/tmp/one && ln source/tmp/{one,two}
"$DFS" mirror sync mirror -q
has 3 mirror/kept/{new,tree/new}
has 1 mirror/tmp/one
no_policy mirror/tmp
"$DFS" mirror sync mirror --full --yes -q
has 3 mirror/tmp/one
same_trees source mirror

say "a disk is lost"
mapfile -t files < <(find home/{safe,project,changing} mirror/kept -type f -size 5M)
[ ${#files[@]} -gt 15 ] || fail "only ${files[*]}"
dev kill store2
rm -r "$ROOT/c/store2"
for file in "${files[@]}"; do ask cat "/$file" | cmp - "$DATA"; done
