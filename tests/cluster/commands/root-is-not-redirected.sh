#!/bin/bash
# A user's symbolic links and renames do not turn root's commands against another user's files, in the cluster or on the local disk.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/http.sh"
up --stores 1 --mounts 1 --replicas 1
admit_users
cd "$M1"
L=$ROOT/local
install -d -o 1001 -g 1001 ann "$L/ann"
install -d -o 1002 -g 1002 bob "$L/bob" ann/bobs
user 1001 sh -ec 'mkdir -p ann/p/src ann/own; echo hers | tee ann/own/f > ann/p/src/f'
user 1002 sh -ec "mkdir -p bob/p/src; echo his | tee bob/p/src/gone ann/bobs/f $L/bob/f > bob/p/src/f; rm bob/p/src/gone"
ln -s ../bob/p ann/roots
snapshot create . s
snapshot create bob/p/src his
echo local > "$L/f"
state() { manifest bob; manifest "$L/bob"; fields .path trash ls bob; fields .path quota ls; fields '.name, .held' snapshot ls; }
before=$(state)
refused() { ends_with 5 redirect "$DFS" "$@"; }
TOKEN=$(ask token create 1002:1002)
gateway http

for swap in 'ln -s ../bob/p ann/p' 'mv ann/roots ann/p'; do
  say "$swap"
  user 1001 sh -ec "rm -r ann/p; $swap"
  S=ann/p/src
  for command in "snapshot restore $S s" "snapshot restore ann/own s --to $S/new" "restore $S/f --at s" "restore ann/own --at s --to $S/new" \
    "rm -r $S" "mv $S/f ann" "cp $S/f ann" "cp ann/own/f $S" "mkdir -p $S/a/b" "put $L/f $S" "get $S/f $L/ann" "cat $S/f" \
    "quota set ann/p 1M" "keep ann/p --days 0" "snapshot create $S x" "snapshot schedule $S --every 1h --keep 1"; do
    # shellcheck disable=SC2086
    refused $command
  done
  for verb in rm hold; do ends_with 4 'no snapshot' snapshot $verb $S his; done
  "$DFS" trash restore $S/gone 2> /dev/null && fail "restored through the link"
  "$DFS" trash purge $S --yes &> /dev/null || true
  for path in "/$S?restore&at=s" "/.snap/s/$S?restore"; do expect 403 "$path" -X POST; done
  equal "$("$DFS" cat $S/f --at s)" hers
done

say "links that do no harm, and a user's own"
user 1001 sh -ec 'rm ann/p; ln -s own ann/p'
equal "$("$DFS" cat ann/p/f)" hers
ends_with 5 redirect user_dfs 1001 snapshot restore ann/p/src s
ln -s ann alias
snapshot restore alias/own s

say "another user's directory under her directory's name"
user 1001 sh -ec 'rm -r ann/own; mv ann/bobs ann/own'
refused snapshot restore ann/own s
refused restore ann/own --at s
refused restore ann/own/f --at s
equal "$(stat -c %u ann/own) $(cat ann/own/f)" "1002 his"
snapshot restore ann s
diff -r --no-dereference ann .snap/s/ann

say "a shared directory under her directory's name"
install -d -o 1001 -g 1001 team team/{a,b,c,hers}
user 1001 touch team/{a,b,c}/f
snapshot create team t
mkdir -m 1777 team/drop
mkdir team/roots
for name in drop roots hers; do install -o 1002 -m 600 "$L/bob/f" team/$name/f; done
user 1001 sh -ec 'cd team; rm -r a b c; mv drop a; mv roots b; mv hers c'
for name in a b c; do refused snapshot restore team/$name t; done
refused restore team/a --at t
refused restore team/a/f --at t
equal "$(cat team/{a,b,c}/f | xargs)" "his his his"
snapshot rm team t

say "root's copies of her links"
user 1001 sh -ec 'mkdir ann/links; ln -s ../bob/p/src ann/links/d; ln -s ../f ann/links/f'
"$DFS" cp -r ann/links copied
"$DFS" get -r ann/links "$L/fetched"
"$DFS" put -r "$L/fetched" uploaded
for copy in copied uploaded; do refused cp ann/own/f $copy/d/f; done
refused put "$L/fetched/f" ann/leak

say "local paths"
user 1001 sh -ec "cd $L/ann; ln -s ../bob own; ln -s ../bob/f f; ln -s $M1/bob mount"
refused get ann/own/f "$L/ann"
refused get -rp ann/own "$L/ann/own"
ends_with 3 'not copied' "$DFS" get -rp ann "$L/ann"
refused put "$L/ann/f" ann
refused put -r "$L/ann/own" ann/copy
refused rm -r "$L/ann/mount/p"
refused dump "$L/ann/f" --root "$ROOT/c"
equal "$("$DFS" get ann/own/f /dev/stdout)" hers
"$DFS" get ann/own/f /dev/stdout > "$L/out"
equal "$(cat "$L/out")" hers
equal "$(state)" "$before"
