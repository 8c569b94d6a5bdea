#!/bin/bash
# Under random changes, trash, versions and snapshots show each user what a model allows, by mount, command and HTTP.
# SEEDS and ROUNDS choose other runs.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/http.sh"
[ "$PROFILE" != container ] || skip "a mount in a container cannot see its callers' groups"
up --stores 1 --mounts 2 --replicas 1
admit_users
gateway one
for who in 1501:1501,1600 1502:1502,1600 1503:1503; do export "TOKEN_${who%:*}=$(ask token create "$who")"; done
read -ra seeds <<< "${SEEDS:-${SEED:-1 4}}"
python3 -B "$here/history/old_data_permissions.py" "$M1" "$M2" "$ROOT/dfs" "$URL" "${ROUNDS:-4}" "${seeds[@]}"

say "a bind mount of a directory inside a closed one reads its old files"
install -d -m 700 "$M1/closed"
mkdir "$M1/closed/inner"
echo old > "$M1/closed/inner/f"
snapshot create "$M1" all
rm "$M1/closed/inner/f"
mkdir "$ROOT/bound"
mount --bind "$M1/closed/inner" "$ROOT/bound"
equal "$(user 1503 cat "$ROOT/bound/.snap/all/f")" old
umount "$ROOT/bound"

say "moving it out shows no old name, also while the kernel has it cached for another user"
mv "$M1/closed/inner" "$M1"
cd "$M1/inner/.snap/all"
stat f > /dev/null
ends_with 1 denied user 1503 stat "$PWD/f"
equal "$(/bin/pwd)" "$PWD"
cd /
fsck_clean
