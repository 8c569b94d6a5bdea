#!/bin/bash
# After a power failure the store that has lost synced writes returns alone, and is told to go on. The other one's versions are set aside
# when it returns, and the commands of docs/operations.md list, extract and drop them. A file that only it has is restored.
. "$(dirname "$0")/../lib.sh"
up --stores 2 --mounts 1 --replicas 2
mkdir "$M1/d"
odd=$'odd\nname'
head -c 9000000 /dev/urandom > "$ROOT/image"
cp "$ROOT/image" "$M1/d/image"
echo old > "$M1/d/$odd"
echo untouched > "$M1/d/untouched"
echo first > "$M1/grown"
"$DFS" sync "$M1"
dev kill store1
cp -a "$ROOT/c/store1" "$ROOT/copy"
dev start store1
until_true 60 healthy || fail "not healthy before the power cut"
cp "$ROOT/c/store1"/incarnation* "$ROOT/copy/" # so that the older disk is not noticed

head -c 8192 /dev/urandom > "$ROOT/entry"
for to in "$ROOT/image" "$M1/d/image"; do dd if="$ROOT/entry" of="$to" bs=8k seek=600 conv=notrunc,fsync status=none; done
echo new 1<> "$M1/d/$odd"
echo created > "$M1/created"
echo second >> "$M1/grown"
"$DFS" sync "$M1"
mapfile -t boot_ids < <(ask status --json | jq -r '.stores[] | "/run/dfs/\(.uuid).since"')
mapfile -t pids < <(jq -r '.nameservers[], .stores[], .mounts[] | .pid' "$ROOT/c/cluster.json")
kill -9 "${pids[@]}"
rm "${boot_ids[@]}"
rm -r "$ROOT/c/store1"
mv "$ROOT/copy" "$ROOT/c/store1"

say "one store waits for the other"
each_name_server start
dev start store1
until_true 60 status_has 'dfs node resume' || fail "status does not name the command: $(ask status)"
ends_with 0 'resume with one store' ask node resume
ends_with 1 'no chain waits' ask node resume
status_has STORE_UNCOMPARED || fail "nothing warns of the missing store: $(ask status)"
ends_with 8 'may have the only copy' ask node remove store2 --yes
ends_with 0 'removed 0 names' ask lost rm --yes

say "the other one returns"
dev start store2
until_true 60 status_lacks 'STORE_\(UNCOMPARED\|SYNCING\|DOWN\)' || fail "it does not compare: $(ask status)"
status_has 'VERSIONS_SET_ASIDE.*/d/image' || fail "status does not name the file: $(ask status)"
listed() { ask set-aside ls --json | jq -c '[.entries[] | [.state, .store, .path, .offset]] | sort'; }
[ "$(listed)" = '[["set-aside","store2","/created",0],["set-aside","store2","/d/image",4194304],["set-aside","store2","/d/odd\nname",0],["set-aside","store2","/grown",0]]' ] ||
  fail "listed: $(listed)"
[ "$(ask set-aside ls | wc -l)" = 5 ] || fail "a name has broken the table: $(ask set-aside ls)"

say "a file that a set-aside version completes is not lost, even while that store is down"
states() { ask lost ls --json | jq -c '[.entries[] | select(.in == "files") | [.state, .path]]'; }
[ "$(states)" = '[["set-aside","/grown"]]' ] || fail "lost ls: $(states)"
ends_with 0 'removed 0 names' ask lost rm --yes
dev kill store2
restart_leader
until_true 60 status_has STORE_DOWN || fail "$(ask status)"
status_has 'VERSIONS_SET_ASIDE.*/grown' || fail "the new leader does not name the file: $(ask status)"
[ "$(states)" = '[["unavailable","/grown"]]' ] || fail "lost ls: $(states)"
ends_with 8 'keeps versions' ask node remove store2 --yes
dev start store2
until_true 60 status_lacks 'STORE_\(UNHEARD\|SYNCING\|DOWN\)' || fail "it does not return: $(ask status)"

ask set-aside extract "$ROOT/versions"
[ "$(stat -c %a "$ROOT/versions")" = 700 ] || fail "others may read the extracted files"
cmp "$ROOT/image" "$ROOT/versions/store2/files/d/image" || fail "the extracted file is not the synced one"
[ "$(cat "$ROOT/versions/store2/files/d/$odd" "$ROOT/versions/store2/files/"{created,grown} | xargs)" = "new created first second" ] || fail "small files differ"
ends_with 1 'exists' ask set-aside extract "$ROOT/versions"
ask set-aside extract "$ROOT/blocks" --blocks --only /d/image
cmp <(tail -c +4194305 "$ROOT/image" | head -c 4194304) "$ROOT"/blocks/store2/blocks/* || fail "the extracted block differs"

say "a file that is shorter by now, and one that shares its blocks"
dev start mount1
[ "$(cat "$M1/created")" = created ] || fail "the file that only the late store had is not restored"
truncate -s 2 "$M1/d/$odd"
cp --reflink=auto "$M1/d/image" "$M1/clone"
"$DFS" sync "$M1"
ends_with 0 'longer than the file' ask set-aside extract "$ROOT/shorter" --only "/d/$odd"
[ "$(cat "$ROOT"/shorter/store2/blocks/*)" = new ] || fail "bytes beyond the file's end are not extracted"
ends_with 3 '1 version stays' ask set-aside drop --yes --only /clone
rm "$M1/clone"
"$DFS" sync "$M1"

ends_with 0 'nothing was changed' ask set-aside drop
ends_with 2 'must begin with /' ask set-aside drop --yes --only ''
ends_with 0 'dropped 2 versions' ask set-aside drop --yes --only /d
[ "$(listed)" = '[["set-aside","store2","/created",0],["set-aside","store2","/grown",0]]' ] || fail "left: $(listed)"
ends_with 0 'dropped 1 version' ask set-aside drop --yes --only /created
ends_with 0 'dropped 1 version' ask set-aside drop --yes
until_true 10 status_lacks VERSIONS_SET_ASIDE || fail "the warning stays: $(ask status)"
[ "$(states)" = '[["lost","/grown"]]' ] || fail "lost ls: $(states)"
ends_with 4 'no version is set aside' ask set-aside extract "$ROOT/nothing"
[ -z "$(ls "$ROOT/c/store2/set-aside")" ] || fail "their space has not returned"
