#!/bin/bash
# An update over sshd that has each kind of step meets each fault after each of its frames: the link ends, either command or a name server
# of either side is killed, the disk of either side's store is full. The promoted copy then equals the old snapshot or the new one.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/mirror.sh"
A=$M1/home B=$S/home
up_on_small_disks "$A"
mkdir -p "$A"/{left,right}
echo 0 | tee "$A"/{left,right}/file > /dev/null
fill "$A/image" 1
round=0
change() { # the same steps each time
  round=$((round + 1))
  mv "$A/left" "$A/swapped" && mv "$A/right" "$A/left" && mv "$A/swapped" "$A/right"
  rm -f "$A"/new*
  head -c 100k /dev/urandom > "$A/new$round"
  head -c 8k /dev/urandom | dd of="$A/image" bs=8k seek=$((round % 2)) iflag=fullblock conv=notrunc status=none
  fallocate --punch-hole --offset $((8192 * (1 - round % 2))) --length 8KiB "$A/image"
  setfattr -n user.round -v "$round" "$A/image"
}
change
standby mirror add "$(url "$A")" "$B" --keep 2 --no-timer -q

follows() { standby mirror demote "$B" "$(url "$A")" --keep 2 --no-timer -q 2> "$ROOT/said"; }
survives() { # FRAME ACTION: sets $outcome
  local before copy
  outcome=passes
  before=$(manifest "$B")
  change
  sync_with_fault "$B" "frame:$1" "$2" 2> "$ROOT/said" || outcome=fails
  standby mirror promote "$B" --offline -q
  copy=$(manifest "$B")
  [ "$copy" = "$(manifest "$A")" ] || [ "$outcome $copy" = "fails $before" ] || fail "after frame $1 the copy is neither snapshot"
  echo "  $1: the update $outcome"
  rm -f "$ROOT"/*-disk/filler
  until_true 60 follows || fail "$(cat "$ROOT/said")"
  same_trees "$A" "$B"
}

say "the link ends"
for ((last = 0; ; ++last)); do # until the stream is complete
  survives $last end
  [ "$outcome" = fails ] || break
  [ $last -lt 100 ] || fail "no update succeeds"
done
[ $last -ge 15 ] || fail "the update has only $last frames"

# shellcheck disable=SC2016
for fault in 'kill -9 $PARENT' "$(restart "$ROOT/standby" name1)" "$(filling target-disk)"; do
  say "$fault"
  for frame in $(seq 0 $((last + 1))); do survives "$frame" "$fault"; done
done
# The sender is ahead: it has sent all steps by the time that the first ones have passed.
for fault in "$(killing_sender "$A")" "$(filling source-disk)" leader; do
  say "$fault"
  for frame in 0 1 2 $((last - 1)) $last $((last + 1)); do
    survives "$frame" "${fault/#leader/export DFS_KEYS=$DFS_KEYS; $(restart "$ROOT/c" "$(of_leader id)")}"
  done
done

equal "$(snapshots_of "$A" 'mirror-*' | wc -l) $(snapshots_of "$B" 'mirror-*' | wc -l)" "1 2"
fsck_clean
ends_with 0 ' 0 errors' standby fsck "$S"
