#!/bin/bash
# `dfs watch` tells what happens in a tree, as text or JSON, and resumes at a cursor. Where it cannot know, it says `rescan`.
# At `closed`, every mount reads the whole file.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/cluster/lib/watch.sh
. "$here/lib/watch.sh"
up --nameservers 1 --stores 1 --mounts 2 --replicas 1
cd "$ROOT"
settle() { "$DFS" sync "$M1" > /dev/null; }
place() { T=$M1/$1 && mkdir -p "$T" && settle; } # NAME
since() { "$DFS" watch "$M2/$1" --once --since "${@:2}" 2> /dev/null; } # NAME CURSOR OPTION...

say "each kind of event"
place kinds
start=$(cursor_of "$M2/kinds")
follow text "$DFS" watch "$M2/kinds"
follow json "$DFS" watch "$(member nameservers address):/kinds" --json
mkdir "$T/d" "$M1/kinds-beside"
echo one > "$T/d/f"
tells text closed d/f
chmod 600 "$T/d/f"
tells text changed d/f
mv "$T/d/f" "$T/g"
ln -s g "$T/s"
python3 -c 'import ctypes, sys; sys.exit(ctypes.CDLL(None).renameat2(-100, sys.argv[1].encode(), -100, sys.argv[2].encode(), 2))' "$T/g" "$T/s"
rm "$T/s"
chmod 750 "$T"
rmdir "$T/d"
tells text removed d
printf '%s\n' 'created d' 'created d/f' 'written d/f' 'closed d/f' 'changed d/f' 'moved d/f g' 'created s' 'exchanged g s' 'removed s' \
  'changed .' 'removed d' | tr ' ' '\t' | diff - <(uniq text.out) || fail "other events than expected"
until_true "$PATIENCE" grep -q '"removed".*"d"\|"d".*"removed"' json.out || fail "JSON lacks the last event"
jq -r 'select(.event != "progress") | [.event, .from // empty, .path] | @tsv' json.out | uniq | diff <(uniq text.out) - || fail "JSON differs"
jq -es '.[0].event == "progress" and all(.cursor | length > 0) and
  map(select(.event == "created").type) == ["directory", "file", "symlink"]' json.out > /dev/null || fail "$(< json.out)"

say "cursors"
since kinds "$start" | uniq | diff <(uniq text.out) - || fail "--since tells another story"
since kinds "$start" --cursors > all
for ((n = 1; n <= $(wc -l < all); ++n)); do
  since kinds "$(sed -n "${n}p" all | cut -f 1)" --cursors | diff <(tail -n "+$((n + 1))" all) - || fail "resuming after line $n"
done
end=$(since kinds "$start" --json | jq -ers 'last | select(.event == "progress").cursor')
[ -z "$(since kinds "$end")" ] || fail "events after the end"
mkdir "$T/meanwhile"
settle
follow resumed "$DFS" watch "$M2/kinds" --since "$end"
mkdir "$T/later"
tells resumed created later
[ "$(cut -f 2 resumed.out | xargs)" = "meanwhile later" ] || fail "$(< resumed.out)"
ends_with 1 "history cannot be watched" timeout "$PATIENCE" "$DFS" watch "$M2/kinds/.snap" --once
for cursor in nonsense "$end!" -1; do ends_with 2 cursor timeout "$PATIENCE" "$DFS" watch "$M2/kinds" --once "--since=$cursor"; done

say "moves across the border, and hard links"
place border
follow border "$DFS" watch "$M2/border"
mkdir -p "$M1/elsewhere/full/sub"
mv "$M1/elsewhere/full" "$T/in"
tells border created in
tells border rescan in
mv "$T/in" "$M1/elsewhere/out"
tells border removed in
mkdir "$M1/elsewhere/out/unseen"
: > "$M1/elsewhere/first"
settle
ln "$M1/elsewhere/first" "$T/second"
ln "$T/second" "$T/third"
echo more >> "$M1/elsewhere/first"
for name in second third; do for event in created written closed; do tells border $event $name; done; done
is_silent_about border '^moved|elsewhere|full|out|unseen|first'

say "odd names stay text"
place odd
follow odd "$DFS" watch "$M2/odd"
follow odd-json "$DFS" watch "$M2/odd" --json
names=($'a\nremoved\tb' $'tab\there' $'\e[31mred' $'\xff\xfe' 'back\slash "quoted"' 'größe' last)
for name in "${names[@]}"; do mkdir "$T/$name"; done
tells odd created last
until_true "$PATIENCE" grep -q last odd-json.out
python3 - "${#names[@]}" << 'END'
import json, sys
count = int(sys.argv[1])
rows = [line.split('\t') for line in open('odd.out', encoding='utf-8').read().splitlines()]
assert len(rows) == count and all(len(row) == 2 and row[0] == 'created' and row[1].isprintable() for row in rows), rows
paths = [line['path'] for line in map(json.loads, open('odd-json.out', encoding='utf-8')) if line['event'] == 'created']
assert len(paths) == count and {'a\nremoved\tb', 'größe', 'back\\slash "quoted"'} <= set(paths), paths
END

say "the watched directory goes"
has_ended() { [[ $(ps -o stat= -p "$1") = @(|Z*) ]]; }
for how in rmdir move; do
  place $how
  follow $how "$DFS" watch "$M2/$how"
  pid=$! code=0
  if [ $how = rmdir ]; then rmdir "$T"; else mv "$T" "$M1/moved"; fi
  tells $how removed .
  until_true "$PATIENCE" has_ended $pid || fail "it goes on after $how"
  wait $pid || code=$?
  [ $code = 4 ] || fail "exit code $code after $how"
done

say "closed means whole, even if the writer's mount is killed"
place whole
follow whole "$DFS" watch "$M2/whole"
mount_with doomed noatime
head -c 9000000 /dev/urandom > scan
mkfifo hold
cat scan hold > doomed/whole/open &
cp scan doomed/whole/done
writer=$(pid_of_mount "$ROOT/doomed")
tells whole closed 'done'
kill -9 "$writer"
cmp scan "$M2/whole/done"
mkdir "$T/afterwards"
tells whole created afterwards
is_silent_about whole 'closed.open'

say "a lone name server's restart, and another cluster's cursor"
restart_leader
mkdir "$M1/kinds/first"
# A watcher whose cursor was current at the restart has missed nothing, and needs no rescan.
until_true "$PATIENCE" grep -qxF -e "$(line rescan .)" -e "$(line created first)" text.out || fail "a change is not told: $(< text.out)"
follow expired "$DFS" watch "$M2/kinds" --since "$start"
tells expired rescan .
mkdir "$M1/kinds/restarted"
for watcher in text expired; do tells $watcher created restarted; done
[ "$(since kinds "$start" | sed -n 1p)" = "$(line rescan .)" ] || fail "an expired cursor gives: $(since kinds "$start")"
extra_cleanup() { "$DFS" dev down --root "$ROOT/other" &> /dev/null; }
"$DFS" dev up --root "$ROOT/other" --stores 1 --mounts 0 > /dev/null
foreign=$(cursor_of / --root "$ROOT/other")
[ "$(since kinds "$foreign")" = "$(line rescan .)" ] || fail "a foreign cursor gives: $(since kinds "$foreign")"
