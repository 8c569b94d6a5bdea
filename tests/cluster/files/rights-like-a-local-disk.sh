#!/bin/bash
# Whatever three users do to modes, owners, ACLs, extended attributes and names on two mounts, each of them may then do on either mount
# exactly what a local disk allows (V5, V8). So also on a mount that was suspended or replaced meanwhile.
#
# SEEDS="N...": the runs (1 2). STEPS=N: the steps in each (250).
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
[ "$PROFILE" != container ] || skip "a mount in a container cannot see its callers' groups"
case $(stat -f -c %T "$ROOT") in
  ext2/ext3 | xfs) ;;
  *) skip "$ROOT is on no local disk to compare with" ;;
esac
up --stores 1 --mounts 2 --replicas 1
admit_users
mkdir "$ROOT/reference"
read -ra seeds <<< "${SEEDS:-${SEED:-1 2}}"
python3 -B "$here/files/rights_differential.py" "$ROOT/reference" "$M1" "$M2" "${STEPS:-250}" "${seeds[@]}"

say "a call that waited while its mount was suspended goes by the new mode"
mkdir "$M1/closing"
echo secret > "$M1/closing/f"
setpriv --reuid 1502 --regid 1502 --clear-groups \
  bash -c 'cd "$1" && : < f && sleep 0.2 && : < f && kill -STOP $$ && ! : < f' - "$M2/closing" 2> "$ROOT/refusal" &
reader=$!
until_true 30 grep -q ') T ' "/proc/$reader/stat" || fail "the reader has not entered"
dev stop mount2
chmod 700 "$M1/closing"
kill -CONT $reader
until_true 30 grep -q ') [SD] ' "/proc/$reader/stat" || fail "the reader does not wait for the mount"
dev cont mount2
wait $reader || fail "a user has read in a directory that was closed while his mount was suspended"
grep -q denied "$ROOT/refusal"

say "an entry that does not fit a page of a listing has told the kernel nothing"
mkdir "$M1/listed"
for number in {10..49}; do install -D /dev/null "$M1/listed/$(printf '%0100d' "$number")/f"; done
python3 -B - "$M1/listed" "$M2/listed" "$DFS" remount "$M2" << 'END'
import ctypes, os, subprocess, sys, time
one, two, *remount = sys.argv[1:]
def admitted():
    os.seteuid(1502)
    found = [name for name, fd in inside.items() if os.access('f', os.R_OK, dir_fd=fd, effective_ids=True)]
    os.seteuid(0)
    return found
inside = {name: os.open(f'{two}/{name}', os.O_PATH) for name in os.listdir(one)}
assert len(admitted()) == 40
time.sleep(1.6)  # as below
subprocess.run(remount, check=True, stdout=subprocess.DEVNULL)
for name in inside:
    os.chmod(f'{one}/{name}', 0o700)
listing, page = os.open(two, os.O_RDONLY), ctypes.create_string_buffer(4096)
while ctypes.CDLL(None).getdents64(listing, page, len(page)) > 0:
    pass
time.sleep(0.1)
found = admitted()
assert not found, found
END

say "after a remount the ACLs that the kernel had do not outlive a change"
install -m 600 /dev/null "$M1/draft"
setfacl -m u:1502:r,u:1503:r "$M1/draft"
user 1502 test -r "$M2/draft"
sleep 1.6 # a remount ends the timeouts that may still run, and their ACLs with them
"$DFS" remount "$M2" > /dev/null
setfacl -x u:1502 "$M1/draft"
ln "$M1/draft" "$M1/first"
ln "$M1/draft" "$M1/second"
readlink "$M2/first" || true # a LOOKUP alone, after which the next one may get a timeout
sleep 0.1
ends_with 1 denied user 1502 cat "$M2/second"
fsck_clean
