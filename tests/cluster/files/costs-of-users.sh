#!/bin/bash
# A user's open makes the mount read nothing from /proc, and his changes go by the groups that he has at that moment.
# Paths below a bind mount do not make the kernel ask for the root's ACL.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
[ "$PROFILE" != container ] || skip "a mount in a container cannot see its callers' groups"
up --stores 1 --mounts 1 --replicas 1
admit_users
mkdir "$M1/tree" "$ROOT/bound"
echo text > "$M1/tree/f"
install -d -m 2777 -g 20000 "$M1/team"
"$DFS" sync "$M1" > /dev/null

say "opens"
bytes_read() { awk '$1 == "rchar:" { print $2 }' "/proc/$(member mounts pid)/io"; }
before=$(bytes_read)
(cd "$M1/tree" && user 1234 bash -c 'for _ in {1..1000}; do : < f || exit; done')
each=$((($(bytes_read) - before) / 1000))
# The requests of an open and a close have about 200 bytes, and a thread's status has more than 1,000.
[ "$each" -lt 800 ] || fail "the mount reads $each bytes for each open"

say "a thread that changes its groups"
python3 - "$M1/team" << 'END'
import os, stat, sys
os.chdir(sys.argv[1])
many = list(range(10_000, 10_900))  # more than one read of its status
for number, groups in enumerate([[20_000], [], many + [20_000], many, [20_000]]):
    os.setgroups(groups)
    os.setegid(1234)
    os.seteuid(1234)
    os.mknod(str(number), 0o2755)
    assert bool(os.stat(str(number)).st_mode & stat.S_ISGID) == (20_000 in groups), number
    os.seteuid(0)
END

say "paths below a bind mount"
getxattrs() { "$DFS" stats "$M1" --json --count 1 | jq '.requests.getxattr // 0'; }
mount --bind "$M1/tree" "$ROOT/bound"
before=$(getxattrs)
user 1234 bash -c 'for _ in {1..2000}; do [ -e "$0" ] || exit; done' "$ROOT/bound/f"
spent=$(($(getxattrs) - before))
umount "$ROOT/bound"
[ "$spent" -le 400 ] || fail "2,000 stats cost $spent GETXATTR requests"
fsck_clean
