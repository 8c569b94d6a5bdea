#!/bin/bash
# Ordinary users and restricted machines can neither exceed nor lift a quota, and snapshots give them no access that they lack.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
up --closed --stores 2 --mounts 1 --replicas 2
admit_users
cd "$M1"
install -d -o 1001 -g 1001 ann limited
mkdir -p tenants/x
mkdir -m 700 private private/inner

say "users and quotas"
quota limited 2M
quota private/inner 1G
ends_with 5 administrator user_dfs 1001 quota set limited 1G
ends_with 5 administrator user_dfs 1001 quota rm limited
ends_with 5 administrator user_dfs 1001 snapshot create limited s
exceeds user 1001 dd if=/dev/zero of=limited/f bs=1M count=3
ends_with 0 '2.0 MiB  *100%' user_dfs 1001 quota get limited
ends_with 0 " $((2 * MIB)) " user_dfs 1001 du --bytes limited
ends_with 5 denied user_dfs 1001 du private
equal "$(user_dfs 1001 quota ls --json | jq -r '.entries[].path')" ./limited

say "users and snapshots"
user 1001 sh -ec 'cd ann; mkdir fixed; echo old | tee public secret later > fixed/f; chmod 600 secret; chmod 555 fixed'
manifest ann > "$ROOT/manifest"
user_dfs 1001 snapshot create ann mine
snapshot create private/inner hidden
equal "$(user_dfs 1002 snapshot ls --json | jq -r '.entries[].name')" mine
equal "$(user_dfs 1002 snapshot ls ann/fixed --json | jq '.entries[].inodes')" 0
snapshot create private closed
equal "$(user_dfs 1002 snapshot ls --json | jq '.entries[] | select(.name == "closed").inodes')" 0
user 1001 sh -ec 'cd ann; echo new | tee public > fixed/f; chmod 600 later; cp -a fixed added'
equal "$(user 1002 cat ann/.snap/mine/public)" old
for name in secret later; do
  ends_with 1 denied user 1002 cat ann/.snap/mine/$name
  ends_with 5 denied user_dfs 1002 cat ann/$name --at mine
done
ends_with 5 owner user_dfs 1002 snapshot create ann theirs
ends_with 5 owner user_dfs 1002 snapshot schedule ann --every 1h --keep 1
ends_with 5 creator user_dfs 1002 snapshot rm ann mine
ends_with 5 denied user_dfs 1002 snapshot restore ann mine
equal "$(cat ann/public)" new
user_dfs 1001 snapshot restore ann mine
manifest ann | diff "$ROOT/manifest" -
user_dfs 1001 snapshot rm ann mine
ends_with 0 'every 90m, keeping 3' user_dfs 1001 snapshot schedule ann --every 1h30m --keep 3

say "a symbolic link does not redirect a restore"
snapshot create ann/fixed s
rm -r ann/fixed
ln -s ../limited ann/fixed
ends_with 4 'in its place' ask snapshot restore /ann/fixed s
equal "$(usage limited)" "$((2 * MIB)) 1"

say "a restricted machine"
mount_restricted /tenants/x
R=$ROOT/restricted
fill "$R/f" 5
sum=$(checksum "$R")
snapshot create "$R" own
snapshot create tenants/x admins
overwrite "$R/f"
equal "$(checksum "$R/.snap/admins")" "$sum"
equal "$(fields .name snapshot ls "$R")" "own admins"
ends_with 5 creator snapshot rm "$R" admins
quota tenants/x 8M
snapshot restore "$R" own
equal "$(checksum tenants/x)" "$sum"
snapshot rm "$R" own
exceeds fill "$R/g" 4
ends_with 5 administrator quota "$R" 1G
ends_with 5 administrator "$DFS" quota rm "$R"
ends_with 5 administrator snapshot create "$R" more
quota tenants 9M
quota tenants/x none
exceeds fill "$R/h" 2
equal "$(usage "$R")" "$((9 * MIB)) 3"
cd /
"$DFS" umount "$R"
fsck_clean
