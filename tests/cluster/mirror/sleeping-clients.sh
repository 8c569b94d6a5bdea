#!/bin/bash
# Writes of mounts that sleep through a demotion are kept: in the cluster if the mount reaches a writable directory, else on its own disk.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
unset DFS_OPTION DFS_WATCHED
up --stores 1 --mounts 2 --replicas 1
admit_users
install -d -o 1501 -g 1501 "$M1"/home/{whole,part}
chmod 755 "$M1/home"
mkdir "$ROOT/part"
export DFS_STATE_DIR=$ROOT/state
"$DFS_MOUNT" "$ROOT/part" --nameserver "$(member nameservers address)" --subdir /home/part --log-file "$ROOT/part.log"
sleepers=("$(pid_of_mount "$M2")" "$(pid_of_mount "$ROOT/part")")
extra_cleanup() {
  kill -CONT "${sleepers[@]}"
  umount -l "$ROOT/part"
}
for directory in "$M2/home/whole" "$ROOT/part"; do user 1501 sh -c "echo first > $directory/thesis; sync $directory/thesis"; done
user 1501 sh -c "echo last >> $M2/home/whole/thesis; echo last >> $ROOT/part/thesis"
kill -STOP "${sleepers[@]}"
"$DFS" mirror demote "$M1/home" --no-timer &> "$ROOT/demoted"
for point in "$M2" "$ROOT/part"; do grep -q "evicted the session of .*: $point," "$ROOT/demoted" || fail "$(cat "$ROOT/demoted")"; done
kill -CONT "${sleepers[@]}"

until_true 60 grep -q 'thesis is kept as /recovered-1501/' "$ROOT/c/log/mount2.log" || fail "the log names no copy"
equal "$(user 1501 cat "$M1"/recovered-1501/thesis.recovered-* | xargs)" "first last"
until_true 60 grep -q "thesis is kept as $ROOT/state/recovered/" "$ROOT/part.log" || fail "$(cat "$ROOT/part.log")"
copy=$(echo "$ROOT"/state/recovered/thesis.recovered-*)
equal "$(user 1501 cat "$copy" | xargs)" "first last"
ends_with 1 denied user 1502 cat "$copy"
equal "$(cat "$M1"/home/{whole,part}/thesis | xargs)" "first first"
