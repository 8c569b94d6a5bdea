#!/bin/bash
# Snapshots and history report the units that they alone use, not whole blocks or the sizes of copies.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
up --closed --stores 1 --mounts 1 --replicas 1
admit_users
D=$M1/data
install -d -m 1777 "$D"
mount_restricted /data
poke() { for block in "${@:2}"; do dd if=/dev/urandom of="$1" bs=4096 seek=$((block * 1024 + 5)) count=1 conv=notrunc,fsync status=none; done; }
prints() { [ "$("${@:2}")" = "$1" ]; }
becomes() { until_true 60 prints "$@" || fail "${*:2}: '$("${@:2}")' is not '$1'"; }
units() { ask status --json | jq -r '.snapshots.heldBytes, .past.bytes, .space.bytesReclaimable | . / 4096' | paste -sd ' '; }
history_of() { user_dfs "$1" du --history "$ROOT/restricted" --json | jq '.entries[].bytes / 4096'; }

say "small writes under snapshots"
fill "$D/image" 12
snapshot create "$D" first
poke "$D/image" 0 1 2
snapshot create "$D" second
poke "$D/image" 1
becomes '3 1' fields '.heldBytes / 4096' snapshot ls "$D"

say "deleted copies"
for uid in 1501 1502; do "$DFS" cp "$D/image" "$D/$uid"; chown "$uid" "$D/$uid"; done
poke "$D/1502" 0 2
rm "$D/1501" "$D/1502"
becomes '4 2 2' units
becomes 0 history_of 1501
becomes 2 history_of 1502
umount "$ROOT/restricted"

say "trash that snapshots keep too is not reclaimable"
rm "$D/image"
restart_leader
becomes '4 3074 3' units
