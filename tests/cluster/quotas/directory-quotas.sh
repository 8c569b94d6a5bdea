#!/bin/bash
# Directory quotas hold on two mounts against every way of adding data, deleting makes room at once, and du and df report them.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
up --stores 2 --mounts 2 --replicas 2
cd "$M1"
mkdir -p q/inner/deep few free
limits() { fields '.limitBytes, .limitInodes' quota get "$1"; }
rename() { python3 -c 'import os, sys; os.rename(*sys.argv[1:])' "$@"; }

say "the command line"
quota q 10 GiB
quota q --inodes 1000
equal "$(limits q)" "$((10 << 30)) 1000"
ask quota set /q 500MB --inodes none > /dev/null
equal "$(limits q)" "500000000 0"
for size in -5G -1 nan 10X 1,5G; do ends_with 2 'not a valid size' "$DFS" quota set q $size; done
ends_with 2 'above 0' "$DFS" quota set q 0
ends_with 2 'too large' "$DFS" quota set q 99999999999T
ends_with 2 'number of inodes' "$DFS" quota set q --inodes=-1
ends_with 2 'give a size' "$DFS" quota set q
ends_with 4 'No such' "$DFS" quota set missing 1G
ends_with 4 'no quota' "$DFS" quota rm free
quota q 20M
quota q/inner 8M
quota few --inodes 5
equal "$(fields .path quota ls)" "./few ./q ./q/inner"
equal "$(fields 'select(.enclosing).path' quota get q/inner/deep)" "q/inner q"
until_true 10 status_has '^quotas   3' || fail "the status lacks the quotas"

say "bytes, nested, from two mounts"
exceeds fill q/inner/deep/a 9
equal "$(usage q/inner)" "$((8 * MIB)) 2"
exceeds fill "$M2/q/b" 13
equal "$(fields '.bytes / 1048576, .path' du --depth 1 q q/b)" "8 q/inner 20 q 12 q/b"
overwrite q/b
rm q/b
fill "$M2/q/b" 12
truncate -s 4M q/b
exceeds fallocate -l 9M q/c
fallocate -l 2M q/c
equal "$(usage q)" "$((14 * MIB)) 5"
df_shows() { [ "$(df -BM --output=size,used "$M2/q" | tail -n 1 | xargs)" = "20M 14M" ]; }
until_true 5 df_shows || fail "$(df "$M2/q")"

say "inodes"
touch few/{1,2,3} "$M2"/few/{4,5}
exceeds touch few/6
exceeds mkdir "$M2/few/6"
exceeds ln -s 1 few/6
ln few/1 few/link
rm "$M2/few/2"
touch few/6
equal "$(usage few)" "0 5"

say "renames and hard links"
mkdir free/dir
fill free/dir/big 8
fill free/small 1
exceeds rename free/dir q/dir
exceeds "$DFS" mv free/dir/big q
ends_with 1 cross-device ln free/small q/link
ln free/small free/link
ends_with 1 'border of a quota' "$DFS" mv free/small q
mv free/small q
rename q/inner/deep q/deep
equal "$(usage q/inner) $(usage q)" "0 0 $((15 * MIB)) 6"

say "unnamed files and mappings"
for way in clones linked mapped; do
  mkdir $way
  quota $way 8M
  exceeds python3 "$here/quotas/exceed_quota.py" $way
  rm -r $way
done

say "stores into a mapping cannot be refused, so they are kept within the bound"
mkdir mapped
quota mapped 8M
for _ in 1 2; do
  python3 "$here/quotas/exceed_quota.py" mapped 15
  equal "$(tr -cd x < "$M2/mapped/f" | wc -c)" $((60 * MIB))
  exceeds fill mapped/more 1
  rm mapped/*
  until_true 10 fill mapped/more 1 || fail "deleting makes no room"
done
rm -r mapped

say "copies and restores"
exceeds cp free/dir/big q/copy
rm q/copy
exceeds "$DFS" cp free/dir/big q/copy
fill "$ROOT/local" 6
quota q 20.3M
exceeds "$DFS" put "$ROOT/local" q/copy
quota q 20M
rm q/deep/a
cp free/dir/big q/copy
exceeds "$DFS" trash restore q/deep/a
rm q/copy
"$DFS" trash restore -q q/deep/a

say "a deleted file that is open cannot grow without limit"
exec 3> q/inner/open
rm q/inner/open
exceeds sh -c 'head -c 30M /dev/zero >&3'
exec 3>&-
until_true 10 fill "$M2/q/inner/after" 5 || fail "closing it makes no room"

say "a limit below the usage"
ends_with 0 'over this quota' "$DFS" quota set q 1M
exceeds fill "$M2/q/more" 1
rm -r q/deep q/inner
"$DFS" quota rm q > /dev/null
fill "$M2/q/more" 30
equal "$(fields .path quota ls)" ./few
cd /
fsck_clean
