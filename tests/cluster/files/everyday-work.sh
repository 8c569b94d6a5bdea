#!/bin/bash
# Everyday commands give the right results on a new mount, which prefetches for them. tests/sim/costs/command_costs_test.cc counts their RPCs.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
up --closed --nameservers 3 --stores 2 --mounts 0 --replicas 2
M=$ROOT/mount OBSERVER=$ROOT/observer
mkdir "$M" "$OBSERVER" "$ROOT/model"

helper() { python3 -S "$here/files/everyday_work.py" "$@"; }
mount_at() { # DIRECTORY [OPTION...]
  "$DFS_MOUNT" "$@" --config /dev/null --nameserver "$(name_servers address | paste -sd ,)" --log-file "$ROOT/c/log/${1##*/}.log"
}
new_mount() { "$DFS" umount "$M" && mount_at "$M"; }
bytes_fetched() { getfattr --absolute-names --only-values -n system.dfs.stats "$M" | jq -e .client.stores.bytesRead; }
run() { say "$1"; "${@:2}" > "$ROOT/out"; }                                # WORDS COMMAND...
printed() { diff - <(sort "$ROOT/out") || fail "$1 gave a wrong result"; } # WORDS; stdin: the right lines, sorted
were_read() { helper were_read "$ROOT/model" "$@"; }                       # MOUNT TREE directories|files

mount_at "$M"
helper make "$ROOT/model"
helper make "$M"
head -c 16M /dev/urandom | tee "$ROOT/model/large" > "$M/large"
install -d -m 1777 "$M/public"

new_mount
run "find in 400 directories" find "$M/found" -printf '%P %y\n'
find "$ROOT/model/found" -printf '%P %y\n' | sort | printed find

new_mount
run "du of 400 directories" du --inodes "$M/summed"
du --inodes "$ROOT/model/summed" | sed "s|$ROOT/model|$M|" | sort > "$ROOT/sums"
printed du < "$ROOT/sums"
mount_at "$OBSERVER" -o noatime
until_true 30 were_read "$OBSERVER" summed directories || fail "another mount does not see the new access times"
"$DFS" umount "$OBSERVER"
run "a second du, after the access times were committed" du --inodes "$M/summed"
printed "the second du" < "$ROOT/sums"

new_mount
run "tar -c of 200 files" tar -C "$M" -c archived
mkdir "$ROOT/unpacked"
tar -C "$ROOT/unpacked" -xf "$ROOT/out"
diff -r "$ROOT"/{model,unpacked}/archived || fail "the archive is wrong"
were_read "$M" archived files || fail "tar has not updated the access times"

new_mount
run "rm -rf of 156 directories" rm -rf "$M/removed"

new_mount
[ ! -e "$M/removed" ] || fail "the removed tree is back"
run "ls -l of 200 links" ls -l "$M/links"
diff <(awk '/->/ { print $(NF - 2), $NF }' "$ROOT/out" | sort) <(find "$ROOT/model/links" -type l -printf '%P %l\n' | sort) ||
  fail "ls shows wrong targets"

new_mount
run "listing 5,000 files by 4 KiB, with a stat of each" helper list_and_stat "$M/flat"
helper list_and_stat "$ROOT/model/flat" | sort | printed "the listing"

run "1,000 calls of statfs" helper statfs_loop "$M"

new_mount
run "importing 270 Python modules from 6 packages" helper import_modules "$M/python"
helper import_modules "$ROOT/model/python" | sort | printed Python

cmp "$ROOT/model/large" "$M/large"
successor=$(name_servers | grep -vxF "$(of_leader id)" | sed -n 1p)
read_under_successor() {
  ask group lead "$successor" > /dev/null
  mkdir "$M/after" && sync "$M/after" # the mount has reached the new leader
  cat "$M/large"
}
before=$(bytes_fetched)
run "reading a cached file under a new leader" read_under_successor
[ "$(bytes_fetched)" = "$before" ] || fail "the file was fetched again"
[ "$(of_leader id)" = "$successor" ] || fail "$successor does not lead"
cmp "$ROOT/model/large" "$ROOT/out"

"$DFS" umount "$M"
ask invite client --root-squash 2> /dev/null | DFS_KEYS=$ROOT/squashed "$DFS" join --key-only --name squashed > /dev/null
DFS_KEYS=$ROOT/squashed mount_at "$M"
run "500 creates by a root-squash client" helper create_files "$M/public/new" 500
new_mount
helper create_files "$ROOT/model/new" 500
diff -r "$ROOT/model/new" "$M/public/new" || fail "the root-squash client's files are wrong"
[ "$(find "$M/public/new" -printf '%U:%G\n' | sort -u)" = 65534:65534 ] || fail "root was not squashed"

"$DFS" umount "$M"
fsck_clean
