#!/bin/bash
# Where a mirror's receiver leaves blocks misplaced, status reports them until they are converted (J5, J6): after an update without room, or
# a crash just before the conversion. dfs policy apply works on the sealed directory. A rollback copies such blocks instead of sharing them.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/policy.sh"
. "$here/lib/mirror.sh"
small_disk store1 400M
up --nameservers 1 --stores 2 --classes ssd,hdd --replicas 1 --mounts 1
without_ssh
cd "$M1"
mkdir -p source/{tmp,kept} mirror
for name in a b; do fill source/tmp/$name 5; done
policy set mirror --replicas 1
audited "class auto and 1 replica on /mirror"
"$DFS" mirror add "$(url "$M1/source")" mirror --no-timer -q
update() { "$DFS" mirror sync mirror -q; }
interrupted() { # ACTION: in place of the update's last message
  if DFS_SSH="python3 $here/lib/stream_fault.py last ${1@Q} $DFS_SSH" update; then fail "the update has completed"; fi
}
replicas() { "$DFS" where --json "$1" | jq -c '[.blocks[].copies | length] | unique[]' | xargs; }
reported() { until_true 60 status_has 'POLICY_NOT_MET' && status_has 'files in /mirror/kept have fewer replicas' || fail "$(ask status)"; }
repaired() { # FILE
  equal "$(replicas "$1")" 2
  until_true 60 status_lacks POLICY_NOT_MET || fail "still reported"
}
update
policy set mirror/kept --replicas 2

say "no room for the second replica"
has_room() { [ "$(df --output=avail -B1M mirror/kept | tail -1)" -gt 100 ]; }
is_full() { ask status --json | jq -e 'any(.stores[]; .freeBytes < 1e6)' > /dev/null; }
fallocate -l 400M "$ROOT/c/store1/filler" 2> /dev/null || true # ext4 keeps what it could allocate
until_true 60 is_full || fail "the SSD is not full"
mv source/tmp/a source/kept
update
equal "$(replicas mirror/kept/a)" 1
reported
rm "$ROOT/c/store1/filler"
until_true 60 has_room || fail "the SSD stays full"
policy apply mirror/kept --yes
repaired mirror/kept/a
same_trees source mirror

say "a rollback from a copy that has one replica"
inode=$(stat -c %i mirror/kept/a)
mv source/kept/a "$ROOT/a"
interrupted end
[ "$(stat -c %i mirror/kept/a)" != "$inode" ] || fail "the file was not removed and brought back"
cmp "$ROOT/a" mirror/kept/a
repaired mirror/kept/a

say "the receiver is killed before it converts"
mv source/tmp/b source/kept
fill source/tmp/large 68 # causes a checkpoint, so the next run resumes
interrupted "for i in \$(seq 300); do $DFS status --root $ROOT/c | grep -q POLICY_NOT_MET && break; sleep 0.1; done; kill -9 \$PARENT"
reported
is_updated() { update && [ -e mirror/tmp/large ]; }
until_true 60 is_updated || fail "the mirror does not recover"
repaired mirror/kept/b
same_trees source mirror
cd /
fsck_clean
