#!/bin/bash
# A mount of release 05f85fe, or of the build in $DFS_OLD_BUILD, reads, overwrites, truncates and clones cold files, also with a store down.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/cold.sh"
. "$here/long/old_release.sh"
old=${DFS_OLD_BUILD:-$(old_release 05f85fe)}
up_machines 4 --replicas 2 --mounts 1
create 3 {plain,frozen,degraded}/{a,b,c,d}
policy set "$M1" --cold 2+1 --after 0 --yes
await_code 2+1 "$M1"/*/*
snapshot create "$M1/frozen" s
mkdir "$M2"
"$old/fuse-client/dfs-mount" "$M2" --nameserver "$(name_servers address | paste -sd ,)" --log-file "$ROOT/c/log/old.log"
matches_model "$M2"
for directory in plain frozen; do in_both "$M2/$directory" $directory edit_files; done

say "a store is down"
store=$(holder "$M1/degraded/a" 0)
dev kill "$store"
matches_model "$M2"
in_both "$M2/degraded" degraded edit_files
dev start "$store"
matches_model "$M1"
"$DFS" umount "$M2"
await_consistent
