#!/bin/bash
# Reads of files that another mount rewrites, empties and appends to return only what was written (V7), by every route that a mount has
# to its own files, and with direct_io. Kernel features come from INIT. RACE_SECONDS: of each race (2).
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 2 --replicas 2
m=$ROOT/m
mkdir "$m" "$ROOT/moved"
mount_it=("$DFS_MOUNT" "$m" --config /dev/null --nameserver "$(name_servers address | paste -sd ,)" --log-file "$ROOT/c/log/m.log")
races() { python3 "$here/files/changing_files.py" "$1" "$M2" "${RACE_SECONDS:-2}"; }
requests() { getfattr --absolute-names --only-values -n system.dfs.stats "$1" | jq ".requests.$2 // 0"; }
reads_of_a_second_pass() { # MOUNT
  local before
  cat "$1/still" > /dev/null
  before=$(requests "$1" read)
  cat "$1/still" > /dev/null
  echo $(($(requests "$1" read) - before))
}
lookups_of_many_stats() { # MOUNT
  local before
  before=$(requests "$1" lookup)
  python3 -c 'import os, sys, time; [(os.stat(sys.argv[1]), time.sleep(0.02)) for _ in range(50)]' "$1/still"
  echo $(($(requests "$1" lookup) - before))
}
head -c 100000 /dev/urandom > "$M2/still"

say "an ordinary mount"
races "$M1"
[ "$(reads_of_a_second_pass "$M1")" = 0 ] || fail "an unchanged file is not cached"

say "taking the inode lock leaves a file's capabilities and times"
: > "$M1/program"
exec 3<> "$M1/program"
echo grown >> "$M2/program"
setcap cap_net_raw+p "$M2/program"
changed=$(stat -c %z "$M2/program")
[ "$(cat <&3)" = grown ]
exec 3>&-
[[ $(getcap "$M2/program") == *cap_net_raw* && $(stat -c %z "$M2/program") == "$changed" ]] || fail "a read has changed the file"

say "without the right to open by handle, and with an old version number"
setarch "$(uname -m)" --uname-2.6 setpriv --bounding-set -dac_read_search "${mount_it[@]}"
old=$(lookups_of_many_stats "$m") real=$(lookups_of_many_stats "$M1")
[ "$old" -le $((real + 20)) ] || fail "$old lookups, and $real with the true version number"
races "$m"
umount "$m"

say "when the mount point has gone"
"${mount_it[@]}"
mount --bind "$m" "$ROOT/moved"
umount -i "$m"
races "$ROOT/moved"
umount -i "$ROOT/moved"

say "direct_io"
"${mount_it[@]}" -o direct_io
races "$m"
[ "$(reads_of_a_second_pass "$m")" -gt 0 ] || fail "direct_io reads from the page cache"
cp /bin/true "$m/true"
"$m/true"
umount "$m"

say "what only direct_io closes"
python3 "$here/files/held_page.py" "$m"
