#!/bin/bash
# dfs ls, cat, info, cp, mv, rm and mkdir do what their namesakes do in a mount, with the same rights.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 1 --replicas 2
C=$(member nameservers address):
cd "$ROOT"
chmod 755 .
umask 022
cp "$DFS" dfs
user() { as_uid 65534 ./dfs "$@"; }
same() { [ "$1" = "$2" ] || fail "line ${BASH_LINENO[0]}: '$1', not '$2'"; }
facts() { (cd "$1" && find . -printf '%p %M %U %G %n %T@ %l\n' | sort && getfattr -d -m - big sub); }

say "mkdir"
./dfs mkdir -p "$C/t/sub/deep" "$C/t/sub" "$C/"
ask mkdir -m 1777 /tmp
./dfs mkdir -m 777 "$M1/open/"
same "$(stat -c %a "$M1"/{t/sub/deep,tmp,open} | xargs)" "755 1777 777"
ends_with 1 "File exists" ./dfs mkdir "$C/t"
ends_with 4 "No such" ./dfs mkdir "$C/no/such"
ends_with 2 octal ./dfs mkdir -m 99 "$C/x"

say "ls, cat and info"
odd=$'a "<%2F>\n\e[1m\xff'
head -c 9000001 /dev/urandom > "$M1/t/big"
echo odd > "$M1/t/$odd"
echo one > "$M1/t/.dot"
ln "$M1/t/.dot" "$M1/t/sub/hard"
ln -s sub "$M1/t/link"
(cd "$M1/t/sub/deep" && seq 1100 | xargs touch)
setfattr -n user.colour -v blue "$M1/t/big"
setfacl -m u:65534:- "$M1/t/big"
setfacl -d -m u:7:rx "$M1/t/sub"
chown 7:8 "$M1/t/big"
same "$(./dfs ls "$C/t")" $'a "<%2F>\\x0a\\x1b[1m\\xff\nbig\nlink\nsub'
same "$(cd "$M1/t/sub/deep" && "$DFS" ls)" "$(ls "$M1/t/sub/deep")"
same "$(./dfs ls "$C/t/link" | xargs)" "deep hard"
ends_with 0 '^lrwxrwxrwx .* link -> sub$' ./dfs ls -l "$C/t"
ends_with 0 '^drwxrwxrwt ' ./dfs ls -ld "$C/tmp"
ends_with 3 '^\.dot$' ./dfs ls -a "$C/none" "$C/t"
ask ls -R --json /t | python3 -c '
import json, sys
entries = {e["path"]: e for e in json.load(sys.stdin)["entries"]}
assert len(entries) == 1107 and entries["/t/big"]["bytes"] == 9000001 and "/t/a \"<%2F>\n\x1b[1m\uefff" in entries'
./dfs cat "$C/t/big" "$M1/t/$odd" "$C/t/link/../.dot" | cmp - <(cat "$M1/t/"{big,"$odd",.dot})
same "$({ ./dfs cat "$C/t/big" "$C/t/big" | head -c 1 > /dev/null; } 2>&1)" ""
ends_with 1 "Is a directory" ./dfs cat "$C/t"
ends_with 0 'user:nobody:---' ./dfs info "$C/t/big"
ends_with 0 '"user.colour"' ./dfs info --json "$C/t/big"
ln -s loop "$M1/loop"
ln -s /t/big "$M1/absolute"
ln -s ../t/big "$M1/outside"
ends_with 1 "Too many levels" ./dfs cat "$C/loop"
for link in absolute outside; do ends_with 4 "inside a mount" ./dfs cat "$C/$link"; done

say "cp"
mkfifo "$M1/t/fifo"
./dfs cp -a "$C/t" "$M1/u"
diff -r --no-dereference -x fifo "$M1/t" "$M1/u"
diff -a <(facts "$M1/t") <(facts "$M1/u")
./dfs cp "$C/t/.dot" "$C/u/big"
same "$(cat "$M1/u/big") $(stat -c %u:%g "$M1/u/big")" "one 7:8"
same "$(cd "$M1/u" && getfattr -d -m - big)" "$(cd "$M1/t" && getfattr -d -m - big)"
./dfs cp -n "$C/t/big" "$C/u"
same "$(cat "$M1/u/big")" one
ends_with 0 '\[=*\]  100%' script -qec "./dfs cp $C/t/big $C/u" /dev/null < /dev/null
cmp "$M1/t/big" "$M1/u/big"
ends_with 2 "-r copies" ./dfs cp "$C/t" "$C/v"
ends_with 2 "is inside it" ./dfs cp -r "$C/t" "$C/t/link/deep"
ends_with 2 "source itself" ./dfs cp "$C/t/big" "$C/t"
ends_with 2 "target must be a directory" ./dfs cp "$C/t/big" "$C/t/.dot" "$C/v"
ends_with 4 "No such" ./dfs cp "$C/t/big" "$C/v/"

say "rights"
ends_with 5 denied user cat "$C/t/big"
ends_with 5 denied user cp "$C/t/big" "$C/tmp"
ends_with 5 denied user rm -r "$C/t"
chmod 700 "$M1/t/sub"
ends_with 5 denied user ls "$C/t/sub"
ends_with 5 denied user info "$C/t/link/hard"
ends_with 3 "t/sub: Permission denied" user cp -a "$C/t" "$C/tmp"
same "$(stat -c %u "$M1/tmp/t/.dot")" 65534
echo theirs | tee "$M1/open/f" > "$M1/tmp/f"
ends_with 5 denied user cp "$C/t/.dot" "$C/open/f"
chmod 4777 "$M1/open/f"
user cp "$C/t/.dot" "$C/open/f"
same "$(stat -c '%u %a' "$M1/open/f")" "0 777"
ends_with 5 "not permitted" user cp -f "$C/t/.dot" "$C/tmp/f"
ends_with 5 "not permitted" user rm "$C/tmp/f"

say "mv and rm"
mkdir "$M1/lists" && touch "$M1/lists/"{a,b,'[a,b]','{}'}
(cd "$M1/lists" && "$DFS" rm '[a,b]' && "$DFS" rm '{}')
same "$(cd "$M1/lists" && echo *)" "a b"
rm -r "$M1/lists"
./dfs mv "$C/u/$odd" "$C/u/big" "$C/open"
./dfs mv -n "$C/open/$odd" "$C/open/f"
same "$(cat "$M1/open/f")" one
./dfs mv "$C/open/$odd" "$C/open/f"
ends_with 3 "another source" ./dfs mv "$C/open/f" "$C/tmp/f" "$C/u"
same "$(cat "$M1/u/f")" odd
ends_with 2 "is inside it" ./dfs mv "$C/u" "$C/u/sub"
ends_with 2 "-r removes" ./dfs rm "$C/u"
ends_with 1 "not empty" ./dfs rm -d "$C/u"
for nameless in "$C/" "$M1" "$M1/u/." "$M1/u/sub/.."; do ends_with 2 "cannot be removed or moved" ./dfs rm -r "$nameless"; done
(cd "$M1/u" && ends_with 2 "not a cluster path" "$DFS" rm -r "" && ends_with 2 "not a cluster path" "$DFS" rm -r /u)
ln -s ../t "$M1/u/other"
ends_with 3 "No such" ./dfs rm -r "$C/none" "$C/u"
./dfs rm -f "$C/u" "$C/u/x"
[ ! -e "$M1/u" ]
cmp "$M1/t/big" "$M1/open/big"
same "$(find "$M1" -name '*.dfs-part')" ""
fsck_clean
