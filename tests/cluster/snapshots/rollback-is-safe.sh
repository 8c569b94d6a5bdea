#!/bin/bash
# A rollback removes nothing that it cannot put back, can be previewed and repeated, and brings back quotas and schedules. Holds protect snapshots.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/http.sh"
up --closed --stores 1 --mounts 1 --replicas 1
admit_users
cd "$M1"
inodes() { find "$1" -printf '%p %i %C@\n' | sort; }

say "a dry run and a second run change nothing"
mkdir -p t/small
fill t/blocks 5
echo cut | tee t/cut > t/small/f
truncate -s 1T t/sparse
ln t/small/f t/hard
ln -s cut t/symbolic
mkfifo t/fifo
setfacl -m u:7:rw t/cut
setfattr -n user.mark -v 1 t/cut t/small
snapshot create t s
overwrite t/blocks
rm t/cut
touch t/added
chmod 711 t/small
before=$(inodes t)
equal "$(fields '.create[], .replace[], .update[], .remove[], .restored, .removed' snapshot restore t s -n)" "t/cut t/blocks t/small t/added 3 1"
equal "$(inodes t)" "$before"
equal "$(fields '.restored, .removed' snapshot restore t s)" "3 1"
rm -r t
ends_with 0 'would create t/cut' "$DFS" snapshot restore t s --dry-run
[ ! -e t ] || fail "a dry run has created the directory"
snapshot restore t s
before=$(inodes t)
equal "$(fields '.restored, .removed' snapshot restore t s)" "0 0"
equal "$(inodes t)" "$before"

say "a colleague's private files"
install -d -o 1001 -g 1001 -m 777 team team/docs
user 1002 sh -ec 'cd team; echo old > shared; umask 077; echo notes > docs/notes; echo draft > draft'
user 1001 sh -ec 'cd team; echo old | tee docs/hers plan > report'
user_dfs 1001 snapshot create team s
user 1001 sh -ec 'cd team; mv docs documents; mv -f draft plan; rm -f shared; echo new > report'
ends_with 3 'would replace team/report' user_dfs 1001 snapshot restore team s --dry-run
equal "$(cat team/report)" new
ends_with 3 'documents/notes: kept' user 1001 env SHELL=/bin/sh script -qec "$ROOT/dfs snapshot restore team s" /dev/null < /dev/null
grep -q '0/5 entries  \[' "$ROOT/said" || fail "no progress: $(cat "$ROOT/said")"
equal "$(cat team/{documents/*,plan,report,shared,docs/hers} | xargs)" "notes draft old old old"
before=$(inodes team)
ends_with 5 '0 entries restored, 0 removed' user_dfs 1001 snapshot restore team s
equal "$(inodes team)" "$before"
snapshot restore team s
diff -r team team/.snap/s

say "files that are kept stay private"
install -d -o 1001 -g 1001 closed closed/sub closed/other
install -o 1002 -m 600 /dev/null closed/his
snapshot create closed s
user 1001 sh -ec 'cd closed; chmod 700 . other; rm -f his; echo secret > sub/new'
ends_with 3 'sub/new: kept' user_dfs 1001 snapshot restore closed s
equal "$(stat -c %a closed closed/other | xargs)" "700 755"
ends_with 5 '0 entries restored, 0 removed' user_dfs 1001 snapshot restore closed s
snapshot restore closed s
equal "$(stat -c %a closed)" 755

say "a colleague's directory that was moved in"
install -d -o 1001 -g 1001 outside outside/hers home home/d
install -d -o 1002 -g 1001 -m 775 outside/his home/inside
user 1002 sh -ec 'umask 077; mkdir outside/his/private; echo his > outside/his/private/f'
user 1001 touch home/d/f
snapshot create home s
user 1001 sh -ec 'mv outside/* home; mv home/inside home/renamed'
ends_with 3 'home/his: kept.*move it away' snapshot restore home s
equal "$(echo home/*)" "home/d home/his home/inside"
user 1001 sh -ec 'cd home; mv d e; mv his d'
ends_with 5 'home/d: kept' snapshot restore home s
equal "$(cat home/d/private/f home/e/f)" his
mv home/d outside/his
snapshot restore home s
diff -r home home/.snap/s

say "quotas that are too small, or filled by an open file"
mkdir tight
fill tight/f 6
snapshot create tight s
snapshot create . all
mv tight/f tight/renamed
quota tight 5M
exceeds snapshot restore tight all
equal "$(ls tight)" renamed
quota tight 8M
snapshot restore tight s 7< tight/renamed
exec 7<> tight/f
echo changed >&7
snapshot restore tight s
exec 7>&-
diff -r tight tight/.snap/s

say "quotas and schedules come back"
install -d -o 1001 -g 1001 ann ann/d
quota ann/d 10M
snapshot schedule ann/d --every 1d --keep 2
snapshot create ann s
settings() { equal "$(fields .limitBytes quota ls ann) $(fields .keep snapshot schedule ann/d)" "$((10 * MIB)) 2"; }
mv ann/d ann/renamed
ends_with 0 'quota (10.0 MiB) is restored' snapshot restore ann s
settings
for command in "trash restore ann/d" "restore ann --at s" "snapshot restore ann/d s"; do
  rmdir ann/d
  # shellcheck disable=SC2086
  "$DFS" $command -q
  settings
done
gateway http
TOKEN=$(ask token create 1001:1001)
rmdir ann/d
expect 204 '/ann/d?restore&at=s' -X POST
field DFS-Warning | grep -q 'quota.*gone.*schedule.*gone' || fail "no warning: $(cat "$ROOT/head")"
ends_with 0 'quota (10.0 MiB) is gone' user_dfs 1001 snapshot restore ann s -q
chown 1001 . # makes her an administrator
expect 204 '/ann/.snap/s/d?restore' -X POST
chown 0 .
equal "$(fields .limitBytes quota ls ann)" $((10 * MIB))
expect 200 /ann/.snap/s/ -H 'Accept: text/html'
body_has 'replaces every file in this folder'

say "holds"
ends_with 5 creator user_dfs 1002 snapshot hold team s
user_dfs 1001 snapshot hold team s
ends_with 0 '^s .* held ' "$DFS" snapshot ls team
ends_with 1 'snapshot release' snapshot rm team s --force
expect 409 '/team/?remove-snapshot=s' -X POST
expect 200 '/team/?snapshots'
body_has '"held":true'
snapshot hold team s
user_dfs 1001 snapshot hold team s
ends_with 5 administrator user_dfs 1001 snapshot release team s
snapshot release team s
user_dfs 1001 snapshot rm team s

say "a copy holds its snapshot"
in_use() { [ "$(fields 'select(.pinned).name' snapshot ls tight)" = s ]; }
exec 7< <("$DFS" get tight/f - --at s 2> /dev/null)
until_true 30 in_use || fail "the snapshot is not in use"
ends_with 1 'in use' snapshot rm tight s
snapshot rm tight s --force
exec 7<&-
cd /
fsck_clean
