#!/bin/bash
# What healing, scrub and backup cost, on fresh clusters of three stores with two copies.
#
#   tests/bench/healing.sh lost     a store with GIB (10) is lost: time to full copies, and what a client gets meanwhile
#   tests/bench/healing.sh files    scrub, backup and restore at FILES (1000000) of 100 bytes; needs the target `loader`
#
# Needs root, fio, four times GIB of disk, and a machine on which nothing else runs.
: "${DFS_PROFILE:=single}"
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../cluster/lib.sh"
DFS_REPLACE_AFTER=1 DFS_BACKUP_EVERY=0 up --stores 3 --mounts 1 --replicas 2

wait_for() { until "$@"; do sleep 1; done; }
cpu_ticks() { # DIRECTORY: of the daemons that serve what begins so
  local pid
  for pid in $(pgrep -f -- "--data $ROOT/c/$1"); do cat "/proc/$pid/stat"; done | awk '{ sum += $14 + $15 } END { print sum + 0 }'
}
timed() { # WORDS DIRECTORY COMMAND...
  local start=${EPOCHREALTIME/./} ticks
  ticks=$(cpu_ticks "$2")
  "${@:3}" > /dev/null
  echo "$1: $(((${EPOCHREALTIME/./} - start) / 1000)) ms, $((($(cpu_ticks "$2") - ticks) * 10)) ms of the daemons' CPU"
}
client() { # WORDS: each kind of work for a whole number of the periods in which repairs take their turn
  local job
  printf '%s, KiB/s:' "$1"
  for job in write:1M read:1M randread:4k; do
    fio --name=x --filename="$M1/work" --size=512M --rw="${job%:*}" --bs="${job#*:}" --direct=1 --fallocate=none --time_based --runtime=8 \
      --minimal | awk -F';' -v job="$job" '{ printf "  %s %d", job, $7 + $48 }'
  done
  echo
}
fill() { fio --name=x --filename="$M1/$1" --size="$2" --rw=write --bs=1M --fallocate=none --end_fsync=1 > /dev/null; }
whole() { status_has ' 0 with fewer copies, 0 waiting'; }
lose() { # STORE: it is not replaced before its maintenance ends
  ask node ls "$1" | tail -n 1
  ask node maintain "$1" > /dev/null
  dev kill "$1" > /dev/null
  rm -rf "${ROOT:?}/c/$1"
  sync
  sleep 5
}
scrubbed() { ! status_has SCRUB_RUNNING; }
scrub() { ask scrub start && wait_for scrubbed; }

lost() {
  local start
  fill data $((${GIB:-10} * 1536 - 512))M
  fill work 512M
  for _ in 1 2; do client before; done
  lose store3
  ask node maintain store3 --end > /dev/null
  start=$SECONDS
  (wait_for whole && echo "full copies beside a client: $((SECONDS - start)) s" > "$ROOT/healed") &
  until [ -e "$ROOT/healed" ]; do client meanwhile; done
  cat "$ROOT/healed"
  for _ in 1 2; do client afterwards; done
  lose store2
  dev start store2 --new > /dev/null
  timed "full copies on a new disk, without clients" store wait_for whole
}

files() {
  "$DFS_BUILD/tests/loader" "$(member nameservers address)" many "${FILES:-1000000}" 1000 100 | tail -n 1
  fill work 512M
  client before
  timed "scrub of all stores" store scrub
  ask scrub start > /dev/null
  client "during a scrub"
  timed "backup to three stores, beside that scrub" name ask dump --to-stores
  timed "backup to a file" name ask dump "$ROOT/names.dump"
  du -m "$ROOT/names.dump" "$ROOT/c/name1" | grep -v name1/
  timed restore none "$DFS" load "$ROOT/names.dump" --data "$ROOT/restored" --yes
}

case ${1:-} in
  lost | files) "$1" ;;
  *) fail "say lost or files" ;;
esac
