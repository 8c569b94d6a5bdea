#!/bin/bash
# A name server that is put back from an older copy, while mounts go on, gives no file the bytes of another, and says what happened.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 2 --replicas 2
files() { # WORD: 40 files on each mount, fsynced; none may be refused
  python3 - "$1" "$M1" "$M2" << 'P'
import os
import sys
for m in sys.argv[2:]:
    for i in range(40):
        name = f'{sys.argv[1]}-{os.path.basename(m)}-{i}'
        with open(f'{m}/{name}', 'w') as f:
            f.write(name)
            f.flush()
            os.fsync(f.fileno())
P
}
echo first > "$M1/first"
"$DFS" sync "$M1"
each_name_server kill
mkdir "$ROOT/copy"
cp -a "$ROOT"/c/name? "$ROOT/copy"
each_name_server start
files later
each_name_server kill
rm -rf "$ROOT"/c/name?
cp -a "$ROOT"/copy/* "$ROOT/c"
each_name_server start
if [ "$GROUP_SIZE" -gt 1 ]; then # a group halts instead (N6), and says so whichever member is asked
  until_true 40 status_has GROUP_MUST_RECOVER || fail "the status does not say that the group has halted"
  for address in $(name_servers address); do ends_with 2 critical "$DFS" health --nameserver "$address"; done
  ask group recover --yes
fi
put_back() { "$DFS" status --root "$ROOT/c" 2> /dev/null | grep -q "metadata was restored from an older copy"; }
until_true 40 put_back || fail "the status does not say that the name server is an older one"
until_true 20 test -e "$M2/first" || fail "the mount does not go on"
files new
for m in "$M1" "$M2"; do
  [ "$(cat "$m/first")" = first ] || fail "first has other bytes"
  for f in "$m"/new-*; do [ "$(cat "$f")" = "$(basename "$f")" ] || fail "$f has the bytes of another file"; done
  [ "$(find "$m" -type f | wc -l)" = 81 ] || fail "$m: not the files that there should be"
done
rm "$M1"/new-*
out=$("$DFS" fsck --root "$ROOT/c") || { echo "$out"; fail "fsck found errors"; }
grep -q "are kept of files that were lost" <<< "$out" || { echo "$out"; fail "fsck does not say what is kept"; }
