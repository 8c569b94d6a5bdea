#!/bin/bash
# Three name servers. The leader's database is cut short under the running process, then another's log is damaged. Programs see no
# error, both repair themselves, and status tells of it.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/group.sh"
up --nameservers 3 --stores 1 --mounts 2 --replicas 1
make_files "$M1/d" 20

is_repaired() { status_has "$1 (name server) replaced its data from the others: .*$2"; } # NAME WORDS

say "a database is cut"
cut=$(leader)
pid=$(of "$cut" pid)
truncate -s 8192 "$ROOT/c/$cut/store/data.mdb"
make_files "$M2/e" 20
check_files "$M2/d" 20
until_true 60 is_repaired "$cut" data.mdb || fail "no repair: $(ask status)"
! has_ended "$pid" || fail "$cut has ended"
await_complete 3

say "a log is damaged"
flipped=$(followers | grep -vx "$cut" | sed -n 1p)
terminate "$flipped"
segments=("$ROOT/c/$flipped"/log/0*)
printf damage | dd of="${segments[0]}" bs=1 seek=20 conv=notrunc status=none
dev start "$flipped"
until_true 60 is_repaired "$flipped" "the log is damaged" || fail "no repair: $(ask status)"
await_complete 3

ask group lead "$cut"
check_files "$M1/e" 20
fsck_clean
