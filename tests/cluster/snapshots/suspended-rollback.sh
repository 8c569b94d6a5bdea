#!/bin/bash
# A rollback that is suspended until it loses its session keeps its snapshot from the schedule, and completes.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
up --stores 1 --mounts 1 --replicas 1
cd "$M1"
mkdir a
for i in $(seq 100); do echo good > "a/$(printf %0200d "$i")"; done
snapshot schedule a --every 3s --keep 500
names() { fields .name snapshot ls a | grep .; }
oldest=$(until_true 30 names | cut -d ' ' -f 1)
rm a/*
# It blocks on a pipe of one page, in the middle of its work.
mkfifo "$ROOT/pipe"
exec 7<> "$ROOT/pipe"
python3 -c 'import fcntl; fcntl.fcntl(7, fcntl.F_SETPIPE_SZ, 4096)'
"$DFS" snapshot restore a "$oldest" -v 2> "$ROOT/pipe" 7<&- & rollback=$!
exec 8< "$ROOT/pipe" 7<&-
read -r _ <&8
snapshot schedule a --every 3s --keep 1
sleep 25 # longer than a session, or the pin of a killed command
equal "$(fields 'select(.pinned).name' snapshot ls a)" "$oldest"
grep -v ^restored <&8 || true
wait $rollback || fail "the rollback has failed"
equal "$(cat a/* | grep -c good) $(find a -type f | wc -l)" "100 100"
expired() { [[ $(names) != *$oldest* ]]; }
until_true 90 expired || fail "the snapshot stays"
cd /
