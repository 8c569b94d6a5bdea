#!/bin/bash
# dfs keep, log, restore and trash: an ordinary user gets back what he has deleted or overwritten, and nobody else does.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 1 --replicas 2
C=$(member nameservers address):
chmod 755 "$ROOT"
umask 022
cp "$DFS" "$ROOT/dfs"
as() { as_uid "$1" "$ROOT/dfs" "${@:2}"; }
owner() { as 65534 "$@"; }
same() { [ "$1" = "$2" ] || fail "line ${BASH_LINENO[0]}: '$1', not '$2'"; }
now() { "$DFS" sync "$M1" > /dev/null && date +@%s.%N; }
field() { python3 -c "import json, sys; print(*(e['$1'] for e in json.load(sys.stdin)['entries']))"; }
facts() { (cd "$1" && find . -printf '%p %M %U %G %n %l\n' -type f -printf '%p %T@\n' -exec cksum {} + | sort && getfattr -d -m - big); }
install -d -o 65534 -g 65534 "$M1/home"
cd "$M1/home"

say "keep"
ends_with 0 "7 days .*inherited" owner keep "$C/home"
ends_with 5 "only its owner" as 7 keep "$C/home" --days 1
ends_with 0 "30 days" owner keep "$C/home" --days 30
same "$(owner keep "$C/home" --inherit --json | field days)" 7
ends_with 2 "no parent to inherit from" ask keep / --inherit
ends_with 2 "not a valid duration" ask keep / --min-age soon
same "$(ask keep / --min-age 0s --json | field minAgeSec)" 0

say "versions of a file"
echo one > f
chown 65534:65534 f
first=$(now)
echo two > f
now > /dev/null
echo three | owner put - "$C/home/f"
same "$(owner log --json "$C/home/f" | field state)" "current replaced overwritten"
same "$("$DFS" log f | awk 'NR > 1 { print $1 }' | xargs -n 1 "$DFS" cat f --at | xargs)" "three two one"
same "$(owner get "$C/home/f" - --at "$first")" one
owner cp --at "$first" "$C/home/f" "$C/home/copy"
owner restore "$C/home/f" --at "$first" --to "$C/home/old"
same "$(cat f copy old | xargs)" "three one one"
same "$("$DFS" ls --at "$first")" f
ends_with 1 "already exists" "$DFS" restore f --at "$first" --to old
ends_with 5 denied as 7 restore "$C/home/f" --at "$first"
before=$(now)
owner restore "$C/home/f" --at "$first"
same "$(cat f) $("$DFS" cat f --at "$before")" "one three"
ends_with 4 "dfs log" "$DFS" restore f --at 2001-01-01
ends_with 2 "not a valid time" "$DFS" cat f --at teatime
ends_with 4 "is kept" "$DFS" log never

say "a tree as it was"
odd=$'a "<%2F>\n\xff'
mkdir -p t/{sub/deep,empty,many}
head -c 9000001 /dev/urandom > t/big
for name in "$odd" sub/deep/leaf many/{1..300}; do echo "$name" > "t/$name"; done
ln t/many/1 t/hard
ln -s sub t/link
setfattr -n user.colour -v blue t/big
setfacl -m u:7:r t/big
chown -hR 65534:65534 t
chmod 500 t/sub/deep
chmod 700 t
whole=$(facts t)
moment=$(now)
rm -r t/sub
echo spoilt > t/big
echo new > t/new
same "$(owner restore "$C/home/t" --at "$moment" --json | field restored)" 4
mv t/new .
same "$(facts t)" "$whole"
"$DFS" restore t --at "$moment" --to t2
same "$(facts t2)" "$whole"

say "the trash"
rm -r t
ends_with 0 '/home/t/  (309 entries)$' owner trash ls "$C/home"
ends_with 0 't/a "<%2F>\\x0a\\xff$' "$DFS" trash ls -R
same "$(as 7 trash ls -R "$C/home" | grep -c leaf)" 0
ends_with 5 denied as 7 cat "$C/home/t/big" --at "$moment"
mkdir -m 777 ../open
ends_with 5 denied as 7 trash restore "$C/home/t" --to "$C/open/t"
owner trash restore "$C/home/t" --to "$C/home/t3"
same "$(facts t3)" "$whole"
owner trash restore "$C/home/t/sub/deep/leaf"
same "$(find t | paste -sd ' ')" "t t/sub t/sub/deep t/sub/deep/leaf"
owner trash restore "$C/home/t"
same "$(facts t)" "$whole"
ends_with 0 "nothing is in the trash" "$DFS" trash ls
ends_with 4 "nothing deleted" "$DFS" trash restore f

say "purge"
rm old
ends_with 0 "repeat the command with --yes" owner trash purge "$C/home"
ends_with 0 " 0 entries purged" owner trash purge "$C/home" --before 1h --yes
ends_with 2 empty owner trash purge "$C/home" --before "" --yes
ends_with 5 "of others" as 7 trash purge "$C/home/old" --yes
same "$(ask trash ls --json | field path)" /home/old
owner trash purge "$C/home" --yes
ends_with 4 "nothing deleted" "$DFS" trash restore old
same "$("$DFS" log --json f | field state)" current
same "$(facts t)" "$whole"

say "a restore gives nothing away, and costs nothing"
mkdir -m 700 private
(umask 077 && echo secret | tee key private/key > linked)
ln linked also
moment=$(now)
rm -r key private
echo other > linked
install -o 7 /dev/null key
install -d -o 7 private
"$DFS" restore key --at "$moment"
same "$(stat -c '%u %a' key)" "0 600"
for how in "trash restore private" "trash restore private/key" "restore private --at $moment"; do
  read -ra words <<< "$how"
  ends_with 5 "more permissive" "$DFS" "${words[@]}"
done
rmdir private
"$DFS" restore . --at "$moment"
same "$(stat -c %h linked) $(cat also)" "2 secret"
"$DFS" keep . --days 30
ask keep / --days 0
moment=$(now)
sed -i s/secret/work/ key
"$DFS" keep . --min-age 1h
saved=$(now)
"$DFS" restore key --at "$moment"
same "$(cat key) $("$DFS" cat key --at "$saved")" "secret work"
cd /
fsck_clean
