#!/bin/bash
# GET, dfs get, dfs cat and copies deliver one version of a file or fail, however it is overwritten meanwhile.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
up --stores 1 --mounts 1 --replicas 1
make_home
gateway http
cd "$ROOT"
for v in a b; do head -c 24M /dev/zero | tr '\0' $v > $v; done
touch -r a b
copied_over() { cp b "$D/f"; }
disguised() { dd if=b of="$D/f" bs=1M conv=notrunc status=none && touch -r a "$D/f"; }
appended() { echo line >> "$D/f"; }
patched_and_appended() { disguised && appended; }
harmless() { chmod 664 "$D/f" && mv "$D/f" "$D/g" && rm "$D/g"; }
amid() { # CHANGE READER...: the change comes after the first byte; returns the reader's exit code
  cp -p a "$D/f"
  "${@:2}" | { dd bs=1 count=1 status=none && $1 && cat; } > got
}
past() { http "/f?at=$(date +@%s.%N)" -f; }

for reader in "http /f -f" "http /f -f -r 0-" "$DFS cat $D/f" "$DFS get $D/f -" past; do
  say "$reader"
  read -ra words <<< "$reader"
  for change in copied_over disguised patched_and_appended; do
    if amid $change "${words[@]}"; then cmp a got; fi
    ! grep -q b got || fail "$change: bytes of another version"
  done
  [ "$reader" = past ] || { amid harmless "${words[@]}" && cmp a got; } || fail "a rename ended the download"
  [ "$reader" = past ] || { amid appended "${words[@]}" && cmp a got; } || fail "an append ended the download"
done

say "a resumed download notices a restored mtime"
cp -p a "$D/f"
expect 200 /f -I
etag=$(field etag) date=$(field last-modified)
expect 206 /f -r 0-9 -H "If-Range: $etag"
disguised
expect 200 /f -r 0-9 -H "If-Range: $etag"
expect 200 /f -r 0-9 -H "If-Range: $date"
expect 412 /f -r 0-9 -H "If-Match: $etag"
expect 201 /dated -d x -H 'X-OC-Mtime: 5'
etag=$(field etag)
cat "$D/dated" > /dev/null
expect 304 /dated -H "If-None-Match: $etag"

say "copies of a file that is being written"
# The writer counts at the start of the file and then at its end, so in every version the two differ by 0 or 1.
python3 -c '
import itertools, os, sys, time
fd = os.open(sys.argv[1], os.O_WRONLY)
for n in itertools.count(10**7):
    for at in (0, (24 << 20) - 8):
        os.pwrite(fd, b"%d" % n, at)
    time.sleep(0.01)' "$D/f" &
writer=$!
until_true 20 eval '[ "$(tail -c 1 "$D/f")" != b ]'
one_version() { # COPY COMMAND...
  if "${@:2}"; then [[ $(($(head -c 8 "$1") - $(tail -c 8 "$1"))) == [01] ]]; else [ ! -e "$1" ]; fi || fail "${*:2}"
}
one_version copy "$DFS" get "$D/f" copy
one_version "$D/c1" "$DFS" cp "$D/f" "$D/c1"
one_version "$D/c2" "$DFS" cp --at "$(date +@%s.%N)" "$D/f" "$D/c2"
one_version "$D/c3" "$DFS" put "$D/f" "$D/c3"
one_version "$D/c4" http /f -f -X COPY -H 'Destination: /c4'
kill $writer
same "$(find . "$D" -maxdepth 1 -name '*.dfs-part')" ""
