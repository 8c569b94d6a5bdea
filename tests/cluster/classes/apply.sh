#!/bin/bash
# dfs policy apply converts files under a writer, follows nested policies, and resumes after an interrupt or a kill. Contents, times, holes,
# set-id bits, capabilities, hard links and snapshots stay.
# POLICY_NOT_MET comes and goes, and dfs policy wait waits only for what can happen.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/policy.sh"
up --stores 6 --classes ssd,hdd --hosts a,a,b,b,c,c --mounts 2 --replicas 2
cd "$M1"
mkdir -p d/fixed/nested d/busy
small_files d/fixed/many 900
fill d/fixed/large 21
fill d/fixed/nested/f 1
ln d/fixed/large d/fixed/link
touch d/fixed/empty
ln -s large d/fixed/symlink
for at in 3 3000 9000; do dd if=/dev/urandom of=d/fixed/sparse bs=4k count=2 seek=$at conv=notrunc status=none; done
truncate -s 1G d/fixed/sparse
head -c 9M /dev/urandom | tee "$ROOT/written" > d/busy/f
fill d/fixed/program 1
chown 1500:1500 d/fixed/program
chmod 6755 d/fixed/program
python3 -c 'import os, struct
os.setxattr("d/fixed/program", "security.capability", struct.pack("<5I", 0x2000001, 1 << 13, 0, 0, 0))' # cap_net_raw=ep
snapshot create d/fixed before
attributes() { # MOUNT
  find "$1/d/fixed" -type f -printf '%P %i %n %s %b %m %U:%G %T@ %C@\n' | sort
  stat -c '%x %w' "$1/d/fixed/program" # which is never read here
  python3 -c 'import os, sys; print(os.getxattr(sys.argv[1], "security.capability").hex())' "$1/d/fixed/program"
}
contents() { (cd "$1" && cat many/* large nested/f && head -c 40M sparse) | cksum; }
sum=$(contents d/fixed)
attributes "$M1" > "$ROOT/times"
grep -q "^program .* 6755 1500:1500 " "$ROOT/times" || fail "$(grep program "$ROOT/times")"

say "the plan"
policy set d --replicas 3 --class hdd
policy set d/fixed/nested --class ssd
ends_with 0 '905 files .* to convert' "$DFS" policy apply d
grep -q 'Snapshots' "$ROOT/said" && grep -q 'nothing was changed' "$ROOT/said" || fail "$(cat "$ROOT/said")"
ends_with 1 'nothing is changed' answering n "$DFS" policy apply d/fixed/nested
ends_with 1 'no conversion is running' policy wait d/fixed/nested
until_true 30 status_has POLICY_NOT_MET || fail "too few replicas are not reported"

say "interrupted, then killed"
begin_apply d/fixed/many
ends_with 7 'timed out waiting for .dfs policy apply' policy wait d/fixed/nested --timeout 0s
kill -TERM "$applying"
cat <&9 > /dev/null
wait "$applying" && fail "the signal is ignored"
grep -q 'converted; run this again' "$ROOT/applied" || fail "$(cat "$ROOT/applied")"
left=$(misplaced_files d/fixed/many)
((left > 400 && left < 900)) || fail "$left files are left"
begin_apply d/fixed/many
kill -KILL "$applying"
wait "$applying" 2> /dev/null || true
(($(misplaced_files d/fixed/many) < left)) || fail "the second run has converted nothing"

say "resumed, under a writer and while files vanish"
python3 - "$M2/d/busy" "$ROOT" <<'PY' &
import os, random, sys, time
busy, root = sys.argv[1:]
files = [os.open(path, os.O_RDWR) for path in (busy + '/f', root + '/written')]
while not os.path.exists(root + '/enough'):
    data, offset = os.urandom(5000), random.randrange(9 << 20)
    for fd in files:
        os.pwrite(fd, data, offset)
    with open(busy + '/passing', 'wb') as f:
        f.write(data)
    time.sleep(0.02)
    os.unlink(busy + '/passing')
PY
writer=$!
policy wait d &
waiting=$!
equal "$(fields '.skipped, .convertedFiles == .files' policy apply d --yes --round 8M)" "0 true"
wait $waiting || fail "wait does not see the end"
touch "$ROOT/enough"
wait $writer
cmp "$ROOT/written" d/busy/f
ends_with 0 'nothing to convert' "$DFS" policy apply d
equal "$(placed d/fixed/{large,sparse,program} d/busy/f) $(placed d/fixed/nested/f)" "hdd,hdd,hdd ssd,ssd,ssd"
attributes "$M2" | diff "$ROOT/times" -
equal "$(contents "$M2/d/fixed")" "$sum"
equal "$(contents "$M2/d/fixed/.snap/before")" "$sum"
until_true 30 status_lacks POLICY_NOT_MET || fail "still reported"

say "a store is down"
dev kill store1
lacks_replicas() { [ "$(fields '.incompleteChains > 0' policy wait d --timeout 0s 2> /dev/null)" = true ]; }
until_true 20 lacks_replicas || fail "wait ignores a missing replica"
dev start store1
policy wait d --timeout 60s
cd /
fsck_clean
