#!/bin/bash
# `dfs watch` shows a user only the names that he can list, and a restricted machine only its subtree. A move across such a border is a
# creation or a removal.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/cluster/lib/watch.sh
. "$here/lib/watch.sh"
up --closed --stores 1 --mounts 2 --replicas 1
chmod 755 "$ROOT" "$ROOT/c"
umask 022
cd "$ROOT"
cp "$DFS" dfs
nobody() { setpriv --reuid 65534 --regid 65534 --clear-groups "$@"; }
T=$M1/tree
mkdir -p "$T"/{public,private/open,passage/open} "$M1"/projects/{x,y}
chmod 700 "$T/private"
chmod 711 "$T/passage"
./dfs sync "$M1" > /dev/null

say "a user of root's mount, and one with a key of his own"
start=$(cursor_of "$M2/tree")
follow deputy nobody ./dfs watch "$M2/tree"
follow keyed as_uid 1234 ./dfs watch --nameserver "$(addresses)" /tree
both_tell() { tells deputy "$@" && tells keyed "$@"; }
ends_with 5 denied nobody timeout "$PATIENCE" ./dfs watch "$M2/tree/private" --once
ends_with 5 denied nobody timeout "$PATIENCE" ./dfs watch "$M2/tree/passage" --once
for directory in private private/open passage passage/open; do echo text > "$T/$directory/secret"; done
mv "$T/private/secret" "$T/public/published"
both_tell created public/published
mv "$T/public/published" "$T/private/secret-again"
both_tell removed public/published
nobody ./dfs watch "$M2/tree" --once --since "$start" > past.out 2> past.err || fail "$(< past.err)"
tells past removed public/published

say "rights change"
chmod 755 "$T/private"
both_tell rescan private
mkdir "$T/private/open/shown"
both_tell created private/open/shown
chmod 700 "$T/public"
both_tell rescan public
mkdir "$T/public/secret"
setfacl -m u:65534:rx "$T/passage"
tells deputy rescan passage
mkdir "$T/passage/granted" "$T/last"
tells deputy created passage/granted
both_tell created last
for name in deputy keyed past; do is_silent_about $name 'secret|^moved'; done
is_silent_about keyed granted

say "an old cursor shows no more"
nobody ./dfs watch "$M2/tree" --once --since "$start" > past.out 2> past.err || fail "$(< past.err)"
tells past created last
is_silent_about past public/secret

say "a restricted machine"
restricted() { DFS_KEYS=$ROOT/keys-restricted "$@"; }
ask invite client --path /projects/x 2> /dev/null | restricted ./dfs join --key-only --name restricted > /dev/null
mkdir subtree
restricted "$DFS_MOUNT" "$ROOT/subtree" --nameserver "$(addresses)" --log-file "$ROOT/c/log/subtree.log" -o notify > /dev/null
follow machine restricted ./dfs watch --nameserver "$(addresses)" /
follow inotify inotifywait -m -e create,move,delete --format $'%e\t%f' subtree
mkdir "$M1/projects/x/first"
tells inotify CREATE,ISDIR first
echo text > "$M1/projects/y/secret"
mv "$M1/projects/y/secret" "$M1/projects/x/given"
tells machine created given
until_true "$PATIENCE" grep -q given inotify.out || fail "no event for a file that has come in"
mv "$M1/projects/x/given" "$M1/projects/y/secret-again"
tells machine removed given
mkdir "$M1/projects/x/last"
tells machine created last
tells inotify CREATE,ISDIR last
is_silent_about machine 'secret|projects|^moved'
is_silent_about inotify secret
restricted ./dfs watch --nameserver "$(addresses)" / --once --since "$start" --json > past.out 2> past.err || fail "$(< past.err)"
is_silent_about past 'secret|projects|tree|public'
