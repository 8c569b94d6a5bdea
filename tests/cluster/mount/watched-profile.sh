#!/bin/bash
# The watcher of the `watched` profile outlasts its own errors and ends with its test. A test whose watcher has died fails.
export DFS_PROFILE=watched
. "$(dirname "$0")/../lib.sh"
if [ $# -eq 0 ]; then
  ends_with 0 "still reads" "$0" errors "$ROOT/loop"
  until_true 10 test ! -e "/proc/$(< "$ROOT/loop")/cwd" || fail "the watcher outlives its test"
  ends_with 1 "the watcher has died" "$0" loop
  ends_with 1 "the watcher has died" "$0" mount
  exit
fi

up --open --nameservers 1 --stores 1 --replicas 1 --mounts 0
loop=$(< "$ROOT/looker.pid")
mount=$(pid_of_mount "$ROOT/looker")
scanning() { pgrep -P "$loop" -x timeout > "$ROOT/scan"; }
case $1 in
  errors)
    echo "$loop" > "$2"
    kill -STOP "$mount" # so that a scan lasts
    until_true 20 scanning || fail "the watcher does not read"
    scan=$(< "$ROOT/scan")
    kill "$scan"
    kill -CONT "$mount"
    until_true 20 test ! -e "/proc/$scan"
    kill -STOP "$mount"
    until_true 20 scanning && say "the watcher still reads"
    kill -CONT "$mount"
    ;;
  loop)
    kill -9 "$loop"
    until_true 10 test ! -e "/proc/$loop"
    ;;
  mount)
    kill -9 "$mount"
    until_true 10 test ! -e "/proc/$mount/exe"
    ;;
esac
