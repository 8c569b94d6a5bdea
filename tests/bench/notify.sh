#!/bin/bash
# What watchers cost a writer: seconds for untar and `rm -rf`, each until all is synced, and their ratios to a run without a watcher.
# Also the peak memory of the watching process, the time that it needs afterwards to catch up, and the latency of events at a low rate.
# `find` is no watcher: a plain mount lists the tree before it is removed, as a recursive watcher has to.
#
# FILES=N (100000). ROUNDS=N (1). SAMPLES=N for the latency (200). DFS_BUILD and DFS_PROFILE are as for tests/cluster.
# SHAPES and WATCHERS choose among the rows.
# Needs root, inotify-tools, and a machine on which nothing else runs.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../cluster/lib.sh"
export PATIENCE=${PATIENCE:-3600}
# shellcheck source=tests/cluster/lib/watch.sh
. "$here/lib/watch.sh"
files=${FILES:-100000}
up --stores 2 --mounts 2 --replicas 2
cd "$ROOT"
python3 - "$files" << 'END'
import io, sys, tarfile
for shape, name in ('tree', lambda n: f'top/{n // 2500}/{n // 50}/{n}'), ('flat', lambda n: f'top/{n}'):
    with tarfile.open(f'{shape}.tar', 'w', format=tarfile.GNU_FORMAT) as archive:
        for n in range(int(sys.argv[1])):
            member = tarfile.TarInfo(name(n))
            member.size = 1000
            archive.addfile(member, io.BytesIO(bytes(member.size)))
END

now() { echo $((${EPOCHREALTIME/./} / 1000)); }
timed() { # COMMAND...: prints its milliseconds, and those that the watcher needs afterwards
  local start end mark
  start=$(now) mark=mark$start
  "$@"
  "$DFS" sync "$M1" > /dev/null
  end=$(now)
  # Repeated, since the watcher may have lost events and said so.
  has_caught_up() { mkdir "$M1/$place/$mark" && rmdir "$M1/$place/$mark" && sleep 0.2 && grep -q "$mark" <(tail -n 100 watcher.out); }
  [[ $watcher == @(none|find) ]] || until_true "$PATIENCE" has_caught_up || fail "the watcher does not catch up"
  echo $((end - start)) $(($(now) - end))
}

echo "$files files; seconds, and ratios to the run without a watcher"
printf '%-6s%-13s%8s%7s%7s%8s%7s%7s%10s%10s\n' shape watcher untar ratio lag rm-rf ratio lag events 'peak MiB'
for round in $(seq "${ROUNDS:-1}"); do
  for shape in ${SHAPES:-tree flat}; do
    for watcher in none ${WATCHERS:-dfs-watch find inotifywait}; do
      place=$round-$shape-$watcher peak=0
      mkdir "$M1/$place"
      "$DFS" sync "$M1" > /dev/null
      : > watcher.out
      case $watcher in
        dfs-watch)
          follow watcher "$DFS" watch --root "$ROOT/c" "/$place"
          pid=$! measured=$!
          ;;
        inotifywait)
          mount_with watching notify
          follow watcher inotifywait -rm -e modify,attrib,close_write,move,create,delete "watching/$place"
          pid=$! measured=$(pid_of_mount "$ROOT/watching")
          ;;
      esac
      timed true > /dev/null
      sleep $((files / 10000)) # the servers still work on the last removal
      untar=$(timed tar -xf $shape.tar -C "$M1/$place")
      [ $watcher != find ] || find "$M2/$place" -type f > /dev/null
      remove=$(timed rm -rf "${M1:?}/$place/top")
      if [ $watcher = none ]; then
        base="${untar% *} ${remove% *}"
      elif [ $watcher != find ]; then
        peak=$(awk '/^VmHWM/ { print $2 }' "/proc/$measured/status")
        kill "$pid"
        wait "$pid" || true
        [ $watcher != inotifywait ] || "$DFS" umount "$ROOT/watching" > /dev/null
      fi
      echo "$shape $watcher $untar $remove $base $(grep -vc mark watcher.out) $peak" | awk '{
        printf "%-6s%-13s%8.2f%7.2f%7.1f%8.2f%7.2f%7.1f%10d%10d\n", $1, $2, $3 / 1000, $3 / $7, $4 / 1000, $5 / 1000, $5 / $8, $6 / 1000, $9, $10 / 1024 }'
    done
  done
done

mkdir "$M1/latency"
mount_with watching notify
PYTHONPATH=$here/watch python3 - "$M1/latency" watching/latency "${SAMPLES:-200}" << 'END'
import pathlib, random, sys, time
from inotify import Inotify
inotify = Inotify()
inotify.watch(sys.argv[2])
for kind, change in ('CREATE,ISDIR', pathlib.Path.mkdir), ('CLOSE_WRITE', lambda path: path.write_text('text')):
    times = []
    for n in range(int(sys.argv[3]) + 1):
        time.sleep(random.uniform(0.05, 0.15))
        inotify.events.clear()
        start = time.monotonic()
        change(pathlib.Path(sys.argv[1], f'{kind}{n}'))
        assert inotify.wait(lambda: inotify.has(kind, f'{kind}{n}'))
        times.append(1000 * (time.monotonic() - start))
    times = sorted(times[1:])  # the first includes finding the watch
    print(f'from the call to {kind}: median {times[len(times) // 2]:.0f} ms, 99th percentile {times[len(times) * 99 // 100]:.0f} ms')
END
