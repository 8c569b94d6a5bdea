#!/bin/bash
# `dfs du --by-user` and `--history` agree with find(1), and show users no more than they may see. History counts as reclaimable.
# Quotas are set on several directories at once, and numbers are read as they are meant.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
up --closed --stores 1 --mounts 1 --replicas 1
admit_users
P=$M1/project
install -d -m 1777 "$P" "$M1/elsewhere"
"$DFS" keep "$M1" --min-age 0s > /dev/null
mount_restricted /project
expected() { # DIRECTORY...: UID BYTES INODES for each owner, from their entries
  find "$@" -printf '%U %b %i\n' | sort -u | awk '{ bytes[$1] += 512 * $2; n[$1]++ } END { for (u in n) print u, bytes[u], n[u] }' | sort
}
owners() { "$@" --json | jq -r '.entries[] | "\(.uid) \(.bytes) \(.inodes // .entries)"' | sort; }

say "by user"
python3 - "$P" "$M1/elsewhere" << 'END'
import os, random, sys
random.seed(60)
for top in sys.argv[1:]:
    directories = [top]
    for i in range(1200):  # with the other tree, more than one piece of history
        path, uid = f'{random.choice(directories)}/{i}', random.choice([1501, 1502, 1503])
        if i % 40 == 0:
            os.mkdir(path)
            directories.append(path)
        else:
            with open(path, 'wb') as file:
                file.write(b'x' * 4096 * random.choice([0, 0, 0, 1, 5]))
        os.chown(path, uid, uid)
END
user 1501 dd if=/dev/urandom of="$P/large" bs=$MIB count=8 status=none
ln "$P/large" "$P/link"
equal "$(owners "$DFS" du --by-user "$P")" "$(expected "$P"/*)"
equal "$(owners user_dfs 1502 du --by-user "$ROOT/restricted")" "$(expected "$P"/*)"
ends_with 0 "^ *[0-9.]* MiB .* 1501 .*$P" "$DFS" du --by-user "$P"
rm "$P/link"
"$DFS" trash purge "$M1" --yes > /dev/null

say "history"
all=$(expected "$P"/*)
rm -r "${P:?}"/* "$M1"/elsewhere/*
"$DFS" sync "$M1" > /dev/null
equal "$(owners "$DFS" du --history "$P")" "$all"
equal "$(owners user_dfs 1502 du --history "$P")" "$(grep ^1502 <<< "$all")"
equal "$(owners user_dfs 1501 du --history "$ROOT/restricted")" "$(grep ^1501 <<< "$all")"
is_reclaimable() { [ "$(ask status --json | jq .space.bytesReclaimable)" -ge $((8 * MIB)) ]; }
# The figure is corrected by a background scan, and the last one may have seen the history that still shared the large file's blocks.
until_true 60 is_reclaimable || fail "$(ask status --json | jq .space)"
user 1503 dd if=/dev/urandom of="$P/version" bs=$MIB count=1 status=none
"$DFS" trash purge "$M1" --yes > /dev/null
echo new > "$P/version"
equal "$(owners "$DFS" du --history "$P")" "1503 $MIB 1"

say "several quotas"
mkdir "$M1/home"
cd "$M1/home"
install -d -m 700 -o 1501 ann
install -d -m 700 -o 1502 bob 2024
quota ann bob 10 MiB --inodes 500k
equal "$(fields '.limitBytes, .limitInodes' quota ls .)" "$((10 * MIB)) 500000 $((10 * MIB)) 500000"
quota ann bob --inodes 010
equal "$(fields .limitInodes quota ls .)" '10 10'
ends_with 2 'needs a unit' "$DFS" quota set ann bob 2024
equal "$(user_dfs 1501 quota ls . --json | jq -r '.entries[].path')" ./ann
status_page -f "http://$(of_leader http)/metrics" > "$ROOT/metrics"
grep -q '^dfs_nameserver_quota_limit_inodes{path="/home/bob"} 10$' "$ROOT/metrics"

say "numbers and lists as they are typed"
for days in 030 30d '30 days'; do ends_with 0 ' 30 days' "$DFS" keep ann --days "$days"; done
ends_with 2 days "$DFS" keep ann --days 36h
ends_with 0 'keeping 10' "$DFS" snapshot schedule ann --every 1d --keep 010
ends_with 0 'means seconds' ask token create 1501:1501 --for 90
printf '%s\n' 'option = "noatime, mem=1GB"' 'nameserver = ["host1"]' > "$ROOT/client.toml"
"$DFS" config check client --file "$ROOT/client.toml"
ends_with 0 host1:7400 "$DFS" config show client --file "$ROOT/client.toml"
