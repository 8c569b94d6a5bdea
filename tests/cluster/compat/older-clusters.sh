#!/bin/bash
# Clusters of released versions (tests/compat) open whole, one that was stopped and one that was killed: every name, byte, time and
# attribute reads as it was written, also after the new version has worked on it and was started again; fsck finds nothing. The first start
# raises the metadata to format 17 and converts the stores, and only `dfs upgrade finalize` goes further. Clusters without history begin
# one when they are told to. An old backup is loaded in the same way.
. "$(dirname "$0")/../lib.sh"
old=$here/../compat
extra_cleanup() { timeout 60 "$DFS" umount "$ROOT/m" 2> /dev/null; }
mkdir "$ROOT/m"

same() { # MANIFEST WHEN
  python3 "$old/tree.py" manifest "$ROOT/m/t" > "$ROOT/now"
  diff "$1" "$ROOT/now" > "$ROOT/diff" || { head -n 20 "$ROOT/diff"; fail "$(basename "$1"): other contents $2"; }
}

upgrade_status() { "$DFS" upgrade status "$ROOT/m" --json | jq "$1"; }
expect_format() { [ "$(upgrade_status .format)" = "$1" ] || fail "the format is $(upgrade_status .format) $2, not $1"; } # NUMBER WHEN
stores_are_converted() { "$DFS" status "$ROOT/m" --json | jq -e 'all(.stores[]; .format == 5 and (.blocksToConvert // 0) == 0)' > /dev/null; }

for cluster in "$old"/*.tar.zst; do
  manifest=${cluster%.tar.zst}.manifest data=$ROOT/$(basename "$cluster" .tar.zst)
  say "$(basename "$data")"
  mkdir "$data"
  tar --zstd -xf "$cluster" -C "$data"
  "$DFS_MOUNT" "$ROOT/m" --data "$data"
  expect_format 17 "at the first start"
  same "$manifest" "at the first start"
  [ ! -e "${cluster%.tar.zst}.snapshot-first" ] || python3 "$old/tree.py" manifest "$ROOT/m/t/.snap/first" |
    cmp - "${cluster%.tar.zst}.snapshot-first" || fail "$(basename "$data"): its snapshot differs"
  if [ -e "${cluster%.tar.zst}.past" ]; then
    (cd "$ROOT/m" && sha256sum --quiet -c "${cluster%.tar.zst}.past") || fail "$(basename "$data"): its past differs"
  elif [[ $cluster = */@(61c3086|8b234eb|3d8cc01|30f7c33|05f85fe|f44967d|3826aba|87d5919|1abd27b|31c22db|696f545|9cc607d)-* ]]; then
    [ -d "$ROOT/m/.snap" ] || fail "$(basename "$data"): its history is switched off"
  else
    ends_with 0 "not kept.*dfs keep" "$DFS" status "$ROOT/m"
    [ ! -e "$ROOT/m/.snap" ] || fail "$(basename "$data"): it has a past unasked"
  fi
  mkdir "$ROOT/m/new"
  head -c 5000000 /dev/urandom > "$ROOT/m/new/file"
  sum=$(sha256sum < "$ROOT/m/new/file")
  until_true 30 stores_are_converted || fail "$(basename "$data"): its stores do not convert"
  "$DFS" umount "$ROOT/m"
  "$DFS_MOUNT" "$ROOT/m" --data "$data"
  ends_with 0 'nothing was changed' "$DFS" upgrade finalize "$ROOT/m"
  expect_format 17 "at the second start"
  "$DFS" upgrade finalize "$ROOT/m" --yes > /dev/null
  expect_format 18 "after it was finalized"
  [ "$(sha256sum < "$ROOT/m/new/file")" = "$sum" ] || fail "$(basename "$data"): what the new version wrote is not there"
  rm -r "$ROOT/m/new"
  same "$manifest" "at the second start"
  "$DFS" keep "$ROOT/m" --days 7 > /dev/null
  sum=$(cat "$ROOT"/m/t/{blocks,rewritten} | sha256sum) at=$(date +@%s.%N)
  sleep 0.2
  rm "$ROOT/m/t/blocks"
  : > "$ROOT/m/t/rewritten"
  [ "$(cat "$ROOT/m/t/.snap/$at"/{blocks,rewritten} | sha256sum)" = "$sum" ] || fail "$(basename "$data"): no past has begun"
  until_true 30 sh -c "'$DFS' fsck '$ROOT/m' | grep -q ' 0 errors, 0 warnings'" || { "$DFS" fsck "$ROOT/m"; fail "$(basename "$data"): fsck is not clean"; }
  "$DFS" umount "$ROOT/m"
done

for backup in "$old"/*.dump; do
  say "$(basename "$backup"): its files, out of the disks as they were released"
  disks=$ROOT/$(basename "$backup")
  mkdir "$disks"
  tar --zstd -xf "${backup%.dump}.tar.zst" -C "$disks"
  "$DFS_MOUNT" "$ROOT/m" --data "$disks.rescued" # a local disk does not take all its attributes
  "$DFS" rescue --data "$disks"/store* --backup "$backup" --to "$ROOT/m"
  same "${backup%.dump}.manifest" "after a rescue"
  "$DFS" umount "$ROOT/m"

  say "$(basename "$backup"): loaded in place of the metadata"
  rm -r "$disks/name1"
  "$DFS" load "$backup" --data "$disks/name1" --yes > /dev/null
  "$DFS_MOUNT" "$ROOT/m" --data "$disks"
  expect_format 17 "after a load"
  # The backup is from a later start of the cluster than these disks are (C11).
  until_true 30 sh -c "'$DFS' status '$ROOT/m' | grep -c STORE_DISK_OLDER | grep -qx 2" || fail "the older disks go unnoticed"
  for store in store1 store2; do "$DFS" give-up-disk "$store" --nameserver "unix:$disks/run/name1.sock" --yes > /dev/null; done
  same "${backup%.dump}.manifest" "after a load"
  "$DFS" umount "$ROOT/m"
done
