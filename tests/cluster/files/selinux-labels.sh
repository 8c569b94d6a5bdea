#!/bin/bash
# Without SELinux, ls -l does not ask for the label of each file. Stored labels are still read, listed and copied.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
! grep -qw selinuxfs /proc/filesystems || skip "SELinux is on"
up --stores 1 --mounts 2 --replicas 1

mkdir "$M1/plain"
touch "$M1"/plain/{1..500}
getxattrs() { "$DFS" stats "$M2" --json --count 1 | jq '.requests.getxattr // 0'; }
before=$(getxattrs)
ls -l "$M2/plain" > /dev/null
spent=$(($(getxattrs) - before))
[ "$spent" -le 550 ] || fail "ls -l of 500 files costs $spent GETXATTR requests"

say "a directory in which only some files have a label"
label=system_u:object_r:etc_t:s0
labels() { (cd "$1" && getfattr -d -m '^security\.selinux$' a b c d | grep . | paste -sd ' '); }
mkdir "$M1/some" "$M2/by-tar"
touch "$M1"/some/{a,b,c,d}
setfattr -n security.selinux -v $label "$M1"/some/{b,d}
ends_with 1 'not supported' getfattr -n security.selinux "$M2/some/a"
ends_with 0 $label ls -Z "$M2/some/b"
cp -a "$M2/some" "$M2/by-cp"
rsync -aX "$M2/some/" "$M2/by-rsync"
tar -c --xattrs --xattrs-include='*' -C "$M2/some" . | tar -x --xattrs --xattrs-include='*' -C "$M2/by-tar"
for copy in some by-cp by-rsync by-tar; do
  equal "$(labels "$M1/$copy")" "# file: b security.selinux=\"$label\" # file: d security.selinux=\"$label\""
done
fsck_clean
