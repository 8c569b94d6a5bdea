#!/bin/bash
# `dfs replicas` raises and lowers the replica count online, and every program that ignores --replicas says so.
. "$(dirname "$0")/../lib.sh"

copies() { [ "$("$DFS" where "$M1/f" | grep -o 'store[0-9]' | sort -u | wc -l)" = "$1" ] && healthy; }
up --stores 2 --mounts 1 --replicas 1
head -c 300000 /dev/urandom | tee "$ROOT/f" > "$M1/f"
sync "$M1/f"
ends_with 0 '^replicas 1$' ask status
ends_with 0 'replicas 2 is ignored.*dfs replicas 2' dev up --replicas 2
for bad in 0 8 258 two 2x; do ends_with 2 'from 1 to 7' ask replicas $bad; done
ends_with 8 'need 3 stores' ask replicas 3

say "up"
ends_with 0 'from 1 to 2' "$DFS" replicas 2 "$M1"
each_name_server kill
DFS_REPLICAS=1 each_name_server start
until_true 120 copies 2 || fail "no second copy"
grep 'replicas 1 is ignored' "$ROOT"/c/log/name?.log || fail "the name server does not warn"
fsck_clean

say "down"
ends_with 0 '^plan: .*loses data' ask replicas 1
ends_with 0 '^2$' "$DFS" replicas "$M1"
ask replicas 1 --yes
until_true 60 copies 1 || fail "the second copy stays"
"$DFS" cat "$M1/f" | cmp - "$ROOT/f"

say "mounts"
mkdir "$ROOT/m"
mount_with() { "$DFS_MOUNT" "$ROOT/m" --log-file "$ROOT/m.log" "$@"; }
ends_with 0 'replicas is ignored' mount_with --nameserver "$(member nameservers address)" --replicas 2
"$DFS" umount "$ROOT/m"
mount_with --data "$ROOT/data" --replicas 1
"$DFS" umount "$ROOT/m"
ends_with 0 'replicas 2 is ignored' mount_with --data "$ROOT/data" --replicas 2
"$DFS" replicas 3 "$ROOT/m"
"$DFS" umount "$ROOT/m"
ends_with 0 '3 replicas of each block' mount_with --data "$ROOT/data" --replicas 3
! grep ignored "$ROOT/said" || fail "a warning about the count that the cluster has"
"$DFS" umount "$ROOT/m"
