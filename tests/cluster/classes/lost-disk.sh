#!/bin/bash
# After a disk with single-replica data is lost, `dfs lost ls` lists exactly the files that had blocks there, and `dfs lost rm` removes them,
# but not while the store is only down. Everything else keeps working, and the cluster heals.
. "$(dirname "$0")/../lib.sh"
up --stores 3 --mounts 1 --replicas 2
cd "$M1"
mkdir scratch safe other
"$DFS" keep . --min-age 0s > /dev/null
for dir in scratch other; do "$DFS" policy set $dir --replicas 1 --yes > /dev/null; done
head -c 100k /dev/urandom > "$ROOT/data"
on_store2() { "$DFS" where --json "$1" | jq -e '[.blocks[].copies[].store] | index("store2")' > /dev/null; }
write_until() { # on|off FILE [in-place]: writes it anew until its block is, or is not, on store2
  for _ in {1..200}; do
    dd if="$ROOT/data" of="$2" conv=fsync status=none
    if on_store2 "$2"; then [ "$1" = off ] || return 0; else [ "$1" = on ] || return 0; fi
    if [ -z "${3:-}" ]; then rm "$2"; fi
  done
  fail "$2 never gets $1 store2"
}
odd=$'scratch/-a \n"b\xff'
for file in scratch/{plain,linked,replaced,deleted,open} "$odd" other/{outside,pinned}; do write_until on "$file"; done
write_until off scratch/intact
write_until off scratch/versioned
"$DFS" trash purge . --yes > /dev/null
ln scratch/linked scratch/linked2
write_until on scratch/versioned in-place
exec 6< scratch/open
rm scratch/{deleted,open}
for n in {1..12}; do cp "$ROOT/data" "safe/$n"; done
head -c 20M /dev/zero > safe/large
"$DFS" snapshot create other before > /dev/null
"$DFS" sync .
listed() { "$DFS" lost ls --json "${@:2}" 2> /dev/null | jq -r --arg state "$1" '[.entries[] | select(.in == "files" and .state == $state)] | length'; }
reports() { ask status --json | jq -e "$1" > /dev/null; }
ends_with 0 "no file is lost" ask lost ls

say "the store is down"
dev kill store2
rm safe/large
"$DFS" trash purge safe --yes > /dev/null
until_true 30 status_has CHAINS_WAITING || fail "no chain waits"
ends_with 0 "dfs node remove store2 --force" "$DFS" lost ls scratch
[ "$(listed unavailable scratch) $(listed lost scratch)" = "6 0" ] || fail "$("$DFS" lost ls scratch)"
ends_with 0 "removed 0 names" "$DFS" lost rm . --yes
[ "$(listed unavailable .)" = 8 ] || fail "files were removed although their store may come back"

say "everything else works meanwhile"
soon() { timeout 20 "$@" > /dev/null || fail "$* does not work while a chain waits"; }
soon dd if="$ROOT/data" of=scratch/new conv=fsync status=none
soon "$DFS" snapshot create safe meanwhile
soon "$DFS" snapshot rm safe meanwhile
soon dd if="$ROOT/data" of=safe/1 conv=notrunc,fsync status=none
soon "$DFS" dump --root "$ROOT/c" "$ROOT/dump"
soon "$DFS" put "$ROOT/data" safe/put
soon cmp "$ROOT/data" safe/2
until_true 20 reports '.sessions | length == 1' || fail "the session of a command does not end"
until_true 40 reports '[.stores[] | select(.name != "store2").heldBytes] | add < 8e6' || fail "freed blocks of other chains are not deleted"

say "its disk is replaced, and the former store is removed"
former=$(ask status --json | jq '.stores[] | select(.name == "store2").id')
rm -r "$ROOT/c/store2"
dev start store2 --new
until_true 30 status_has "dfs node remove $former --force --yes" || fail "status does not name the former store"
ends_with 0 "dfs node remove $former --force" "$DFS" lost ls scratch
ask node remove "$former" --force --yes > /dev/null
"$DFS" lost ls scratch -0 2> /dev/null | sort -z > "$ROOT/listed"
printf '%s\0' scratch/{plain,linked,linked2,replaced,versioned} "$odd" | sort -z | cmp - "$ROOT/listed"
ends_with 0 '^lost .* /other/outside$' ask lost ls
"$DFS" lost ls scratch --json 2> /dev/null | jq -e '[.entries[] | select(.in == "history").path] | sort == ["scratch/deleted", "scratch/open"]' > /dev/null ||
  fail "the lost files in the trash are not listed"
until_true 30 status_has 'dfs lost ls' || fail "status does not name the command"
ends_with 0 "repeat the command with --yes" "$DFS" lost rm scratch
ends_with 1 "nothing is changed" answering n "$DFS" lost rm scratch
ends_with 4 "nowhere" "$DFS" lost rm nowhere --yes
ends_with 2 "empty" "$DFS" lost rm "" --yes
[ "$(listed lost .)" = 8 ] || fail "a plan has removed files"

say "a file that is rewritten while the question is open stays"
exec 7< scratch/plain # an open file outlives its removal
{
  until_true 20 grep -qs 'y/N' "$ROOT/asked"
  dd if="$ROOT/data" of=scratch/replaced conv=fsync status=none
  echo y
} | SHELL=/bin/bash script -qefc "$(printf '%q ' "$DFS" lost rm scratch)" "$ROOT/asked" > /dev/null || fail "$(cat "$ROOT/asked")"
grep -q "removed 5 names" "$ROOT/asked" || fail "$(cat "$ROOT/asked")"
[ "$(echo scratch/*)" = "scratch/intact scratch/new scratch/replaced" ] || fail "left: $(ls scratch)"
[ -e other/outside ] || fail "a file outside the directory is gone"
ends_with 0 "^  /other/.snap/before$" ask lost rm --yes
"$DFS" snapshot rm other before > /dev/null
ask lost rm --yes
[ "$("$DFS" trash ls scratch --json | jq -r '[.entries[].path] | join(" ")')" = scratch/versioned ] || fail "$("$DFS" trash ls scratch)"
intact=$("$DFS" log scratch/versioned --json | jq -r '[.entries[] | select(.bytes > 0)] | last.at')
"$DFS" cat --at "$intact" scratch/versioned | cmp - "$ROOT/data"
"$DFS" trash purge scratch --yes > /dev/null

say "it heals"
until_true 60 healthy || fail "the cluster does not heal"
ends_with 0 "no file is lost" ask lost ls
exec 6<&- 7<&-
for file in scratch/* safe/*; do cmp "$ROOT/data" "$file"; done
fsck_clean
