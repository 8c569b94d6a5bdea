#!/bin/bash
# `dfs snapshot run`: the command sees a snapshot at the usual path, a second night reads no unchanged data, nothing is left behind, and
# status warns of an overdue backup.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
up --stores 2 --mounts 2
admit_users
D=$M1/home
run() { "$DFS" snapshot run "$D" "$@"; }
leftovers() { fields '.name' snapshot ls "$D"; }
mkdir -p "$D/sub"
for n in $(seq 40); do echo "$n" > "$D/sub/f$n"; done
ln "$D/sub/f1" "$D/link"

say "what the command sees"
equal "$(run -- sh -c "echo changed > $M2/home/sub/f2; cat $D/sub/f2")" 2
equal "$(run -- stat -c %i "$D" "$D/link")" "$(stat -c %i "$D" "$D/link")"
ends_with 1 'Read-only' run -- touch "$D/new"
(cd "$D/sub" && ends_with 1 'Read-only' run -- touch new)
equal "$(echo in | run -- cat)" in
equal "$(run -- printf '<%s>' '[Cc]ache,*.[oa]' '' '{}' %% ++ -- --name run)" '<[Cc]ache,*.[oa]><><{}><%%><++><--><--name><run>'
ends_with 42 out run -- sh -c 'echo out; exit 42'
ends_with 127 no-such-program run -- no-such-program
ends_with 2 'not in a mount' "$DFS" snapshot run "$ROOT" -- true
equal "$(leftovers)" ""

say "the command that marks a backup runs only after a good one, and counts"
equal "$(run --on-success "cat $D/sub/f2" -- sh -c "echo live > $M2/home/sub/f2")" live
ends_with 3 '' run --on-success "touch $ROOT/marked" -- sh -c 'echo; exit 3'
ends_with 1 'no longer showed' run --on-success "touch $ROOT/marked" -- sh -c "
  trap '' TERM # or it may be stopped before it has moved the directory back
  mv $M2/home $M2/aside; ls $D; mv $M2/aside $M2/home"
[ ! -e "$ROOT/marked" ] || fail "a failed backup was marked"
ends_with 7 '' run --name marked --overdue 1d --on-success 'echo; exit 7' -- true
status_has '(marked): no backup yet' || fail "a backup counts without its mark"
run --name marked --forget
ln -s "$D" "$ROOT/link"
ends_with 0 'is a symbolic link' "$DFS" snapshot run "$ROOT/link" -- ls "$ROOT/link"

say "the second night"
sleep 1 # tar takes files of its own second for changed
for night in 1 2; do run -- tar -g "$ROOT/tar.state" -cf "$ROOT/$night.tar" -C "$D" .; done
equal "$(tar -tf "$ROOT/1.tar" | grep -vc '/$') $(tar -tf "$ROOT/2.tar" | grep -vc '/$')" "41 0"
if command -v restic > /dev/null; then
  export RESTIC_PASSWORD=x RESTIC_REPOSITORY=$ROOT/repository RESTIC_CACHE_DIR=$ROOT/cache
  restic -q init
  run -- restic -q backup "$D"
  echo more >> "$D/sub/f3"
  ends_with 0 '0 new, *1 changed, *40 unmodified' run -- restic backup "$D"
else
  skip_part "restic is not installed"
fi

say "a command that is cut off from its snapshot is stopped, and its run fails"
lost='no longer showed the snapshot'
run_below() { mkdir -p "$M1/above/dir"; timeout 60 "$DFS" snapshot run "$M1/above/dir" -- sh -ec "$1"; } # SCRIPT
for m in "$M1" "$M2"; do
  ends_with 1 "$lost" run_below "trap '' TERM; mv $m/above $m/aside; ls $M1/above || true; mv $m/aside $m/above"
  ends_with 1 "$lost" run_below "mv $m/above $m/aside; mkdir -p $m/above/dir; ls $M1/above/dir; exec sleep 600"
  rm -r "$M1/aside"
done
ends_with 1 "$lost" run_below "rmdir $M2/above/dir; ls $M1/above/dir || true"
ends_with 1 "$lost" run_below "mount --bind $M2 $M1"
mkdir "$ROOT/doomed"
"$DFS_MOUNT" "$ROOT/doomed" --nameserver "$(member nameservers address)" -o norecover --log-file "$ROOT/c/log/doomed.log"
ends_with 1 "$lost" "$DFS" snapshot run "$ROOT/doomed/above/dir" -- sh -c \
  "kill -9 $(pid_of_mount "$ROOT/doomed"); while ls $ROOT/doomed/above/dir; do sleep 0.1; done"
equal "$(fields .name snapshot ls "$M1")" ""

say "other changes above the directory do not disturb it"
mkdir -m 700 "$M1/private"
mkdir "$M1/private/dir"
"$DFS" snapshot run "$M1/private/dir" -- sh -ec "
  for m in $M1 $M2; do mkdir \$m/private/a; mv \$m/private/a \$m/private/b; rmdir \$m/private/b; chmod 710 \$m/private; done
  sleep 1
  if setpriv --reuid 1000 --regid 1000 --clear-groups ls $M1/private/dir 2> /dev/null; then exit 9; fi
  mount -t tmpfs none $M1/above
  ls $M1/private/dir"

say "signals, and a killed run"
start() { # [DIRECTORY]
  rm -f "$ROOT/began"
  "$DFS" snapshot run "${1:-$D}" -- sh -c "touch $ROOT/began; exec sleep 600" &
  until_true 30 test -e "$ROOT/began" || fail "the command does not start"
}
start
kill $!
code=0
wait $! || code=$?
equal "$code:$(leftovers)" 143:
start
kill -9 $!
start "$M1/private/dir"
kill -9 $!
rmdir "$M1/private/dir"
cleans_up() { run -- true && [ -z "$(fields .name snapshot ls "$M1")" ]; }
until_true 60 cleans_up || fail "the snapshot of a killed run stays"

say "an overdue backup"
run --name usb --overdue 1d -- true
status_has 'off-site /home (usb): backed up' || fail "status does not show the backup"
ends_with 3 '' run --name usb --overdue 1s -- sh -c 'echo; exit 3'
until_true 20 status_has 'BACKUP_OVERDUE' || fail "no warning"
restart_leader
until_true 20 status_has 'BACKUP_OVERDUE' || fail "no warning after a failover"
run --name usb --forget
status_lacks 'BACKUP_OVERDUE\|off-site' || fail "a forgotten backup is still shown"
