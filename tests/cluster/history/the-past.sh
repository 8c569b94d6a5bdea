#!/bin/bash
# DIR/.snap/TIME equals a copy made at that time, while two mounts replace, overwrite, move and delete, and across kills of every server.
# Nothing there can be changed; ordinary programs read it; today's rights close it.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
up --stores 3 --mounts 2 --replicas 2
chmod 755 "$ROOT" "$ROOT/c"
status_has "history  *kept for 7 days" || fail "a new cluster keeps no past"
"$DFS" keep "$M1" --min-age 0s > /dev/null
moment() { sleep 0.2 && date -u +%FT%T.%NZ && sleep 0.2; }
listing() { (cd "$1" && find . ! -type d -printf '%p %y %s %m %U %T@ %l\0' | sort -z); }

say "copies and the past"
mkdir -p "$M1"/t/{1,2} "$ROOT/copies"
same_as_copies() {
  local copy
  for copy in "$ROOT"/copies/*; do
    [ -e "$copy" ] || continue
    diff -r --no-dereference "$copy" "$1/t/.snap/${copy##*/}" || fail "the tree at ${copy##*/} differs"
    cmp <(listing "$copy") <(listing "$1/t/.snap/${copy##*/}") || fail "attributes at ${copy##*/} differ"
  done
}
victims=(store1 leader store2 leader store3)
for round in "${!victims[@]}"; do
  python3 "$here/history/churn.py" "$M1/t/$((round % 2 + 1))" "${SEED:-1}$round" 150 &
  one=$!
  python3 "$here/history/churn.py" "$M2/t/$((2 - round % 2))" "${SEED:-1}${round}0" 150 &
  two=$!
  sleep 0.2
  [ "${victims[round]}" != leader ] || victims[round]=$(of_leader id)
  dev kill "${victims[round]}" > /dev/null
  dev start "${victims[round]}" > /dev/null
  same_as_copies "$M2"
  wait $one
  wait $two
  cp -a "$M1/t" "$ROOT/copies/$(moment)"
done
rm -r "$M1"/t/*
dev down > /dev/null
up --stores 3 --mounts 2 --replicas 2
same_as_copies "$M1"

say "programs"
mkdir "$M1/d"
head -c 9M /dev/urandom > "$ROOT/first"
cp "$ROOT/first" "$M1/d/f"
sqlite3 "$M1/d/db" 'create table t(x); insert into t values (42)'
echo end | dd of="$M1/d/sparse" bs=1 seek=1T status=none
setfattr -n user.note -v old "$M1/d/f"
install -m 4755 /usr/bin/id "$M1/d/id"
echo "not yet saved" > "$M1/d/fresh"
at=$(moment)
past=$M1/d/.snap/$at
exec 3< "$past/f"
echo second > "$M2/d/f"
setfattr -n user.note -v new "$M1/d/f"
rm "$M1"/d/{fresh,db,sparse,id}
cmp - "$ROOT/first" <&3 || fail "an open version has changed with its file"
exec 3<&-
until_true 20 sh -c "'$DFS' status --json --root '$ROOT/c' | grep -q '\"orphans\": 0'" || fail "removed files stay orphans"
[ "$(cat "$past/fresh")" = "not yet saved" ] || fail "the last write before a removal is lost"
[ "$(getfattr --only-values --absolute-names -n user.note "$past/f")" = old ] || fail "attributes of a version"
[ "$(sqlite3 -readonly "$past/db" 'select x from t')" = 42 ] || fail "a database in the past"
timeout 20 cp "$past/sparse" "$M1/d/sparse"
[ "$(tail -c 4 "$M2/d/sparse")" = end ] || fail "a sparse file out of the past"
cp "$past/f" "$M1/d/copy"
echo changed | dd of="$M1/d/copy" conv=notrunc,fsync status=none
cmp "$past/f" "$ROOT/first" || fail "a write to a copy has changed the version"
cmp -i 8 "$M2/d/copy" "$ROOT/first"
[ "$(cd "$past" && /bin/pwd)" = "$past" ] || fail "no working directory in the past"

say "refusals"
for command in "touch new" "touch f" "rm f" "mv f g" "mkdir m" "chmod 600 f" "ln f $M1/d/link" "truncate -s 0 f" "setfattr -x user.note f"; do
  ends_with 1 "Read-only" sh -c "cd '$past' && $command"
done
for never in 2001-01-01 2200-01-01 2026-02-30 soon; do ends_with 2 "No such file" ls "$M1/d/.snap/$never"; done
[ -z "$(find "$M1" -name .snap)" ] || fail ".snap is listed"
nobody() { setpriv --reuid 65534 --regid 65534 --clear-groups "$@"; }
[ "$(nobody "$past/id" -u)" = 65534 ] || fail "a removed program keeps its set-uid bit"
nobody cmp "$past/f" "$ROOT/first"
chmod 600 "$M2/d/f"
ends_with 1 "Permission denied" nobody cat "$past/f"
until_true 60 healthy || fail "not healthy"
fsck_clean
