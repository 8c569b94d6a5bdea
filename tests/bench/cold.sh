#!/bin/bash
# Cold data (4+2) beside three replicas, on one cluster of nine stores: space, sequential reads, also with two stores down, the first write
# to a block, what a client gets while data is converted or rebuilt, and how soon space returns.
#
#   tests/bench/cold.sh     with files of SIZE_MIB (4096), on a secure group; DFS_PROFILE=single: without TLS
#
# Needs root, fio, eight times that size of disk, and a machine on which nothing else runs: it drops the page cache, unless CACHED is set.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../cluster/lib.sh"
. "$here/lib/cold.sh"
size=${SIZE_MIB:-4096} turn=0
DFS_BACKUP_EVERY=0 up_machines 9 --replicas 3 --mounts 2
"$DFS" keep "$M1" --days 0 > /dev/null
mkdir "$M1"/{cold,replicas}

write() { fio --name=x --filename="$M1/$1" --size="$2M" --rw=write --bs=1M --fallocate=none --end_fsync=1 > /dev/null; }
ratio() { awk "BEGIN { printf \"%.3f times the data\", $1 / 1024 / $size }"; } # KIB
drop_caches() { [ -n "${CACHED:-}" ] || { sync && echo 3 > /proc/sys/vm/drop_caches; }; }
client_jobs=(write:1M read:1M randread:4k)
sample() { # JOB: its KiB/s during one period of the repair throttle (H5)
  fio --name=x --filename="$M1/work" --rw="${1%:*}" --bs="${1#*:}" --direct=1 --time_based --runtime=4 --minimal | awk -F';' '{ print $7 + $48 }'
}
idle_samples() { # WORK
  local job
  for job in "${client_jobs[@]}" "${client_jobs[@]}"; do sample "$job" >> "$ROOT/$1.$job.idle"; done
}
beside_client() { # WORK CONDITION...: samples until that holds. The one that outlasts the work does not count
  local start=$SECONDS job speed
  while job=${client_jobs[turn++ % 3]} && speed=$(sample "$job") && ! "${@:2}"; do echo "$speed" >> "$ROOT/$1.$job.busy"; done
  echo "$1 took at most $((SECONDS - start)) s"
  until_true 1800 status_lacks 'CHAINS_SHORT\|DATA_MOVING\|STORE_SYNCING' || fail "$(ask status)"
  idle_samples "$1"
}
slowdown() { # WORK
  local job
  for job in "${client_jobs[@]}"; do
    awk -v title="$1, $job" '{ busy = NR > FNR; sum[busy] += $1 / 1024; count[busy]++ } END {
      printf "%s, MiB/s: idle %.1f (%d samples), meanwhile %.1f (%d): %.0f %% slower\n", title, sum[0] / count[0], count[0],
        sum[1] / count[1], count[1], 100 - 100 * sum[1] / count[1] / (sum[0] / count[0]) }' "$ROOT/$1.$job".{idle,busy}
  done
}
reads() { # WORDS
  local kind
  for _ in 1 2 3; do
    printf 'sequential reads %s, MiB/s:' "$1"
    for kind in replicas cold; do
      drop_caches
      fio --name=x --filename="$M2/$kind/data" --readonly --rw=read --bs=1M --minimal | awk -F';' -v kind=$kind '{ printf "  %s %d", kind, $7 / 1024 }'
    done
    echo
  done
}
first_writes() { # KIND
  drop_caches
  python3 - "$M1/$1/data" "$1" <<'PYTHON'
import os, sys, time
def stolen_ms():  # by the hypervisor, from all cores together
    return int(open('/proc/stat').readline().split()[8]) * 1000 // os.sysconf('SC_CLK_TCK')
fd, times = os.open(sys.argv[1], os.O_WRONLY), []
for at in range(8192, os.fstat(fd).st_size, 8 << 20)[:200]:
    stolen, start = stolen_ms(), time.monotonic()
    os.pwrite(fd, b'x' * 4096, at)
    os.fsync(fd)
    times.append(((time.monotonic() - start) * 1000, stolen_ms() - stolen))
times, stolen = zip(*sorted(times))
print(f'first write and fsync, {sys.argv[2]}, ms: median {times[len(times) // 2]:.1f}, 95th percentile {times[len(times) * 95 // 100]:.1f},',
      f'worst {times[-1]:.1f}; CPU steal, ms: mean {sum(stolen) / len(stolen):.1f}, during the worst {stolen[-1]}')
PYTHON
}
disk_alone() { # what a first write stores, three replicas of a block, without DFS
  fio --name=x --filename="$ROOT/plain" --rw=write --bs=12M --size=2400M --direct=1 --sync=dsync --fallocate=none --unlink=1 --output-format=json |
    jq -r '.jobs[0].write.clat_ns | [.percentile["50.000000", "95.000000"], .max] | map(. / 1e6 | round) |
      "synced write of 12 MiB, the disk alone, ms: median \(.[0]), 95th percentile \(.[1]), worst \(.[2])"'
}
degraded_stripes() { ask status --json | jq -e ".stripes.degraded $1" > /dev/null; } # COMPARISON

write work 512
write replicas/data "$size"
others=$(stored_kib)
write cold/data "$size"
echo "space of replicas: $(ratio $(($(stored_kib) - others)))"
idle_samples converting
policy set "$M1/cold" --cold 4+2 --after 0 --yes
has_begun() { ! has_code replicas "$M1/cold/data"; }
until_true 120 has_begun || fail "nothing is converted"
beside_client converting stores_at_most $((others + size * 1024 * 155 / 100))
slowdown converting
until_true 30 stores_at_most $((others + size * 1024 * 151 / 100)) || true
echo "space of 4+2: $(ratio $(($(stored_kib) - others)))"

reads "with all stores"
for store in store1 store2; do
  ask node maintain $store --force > /dev/null
  dev kill $store
done
until_true 60 degraded_stripes '> 0' || fail "the stores are not missed"
reads "with two stores down"
for store in store1 store2; do
  dev start $store
  ask node maintain $store --end > /dev/null
done
await_consistent
idle_samples rebuilding
for store in store1 store2 store3; do
  dev kill $store
  until_true 60 degraded_stripes '> 0' || fail "$store is not missed"
  rm -r "$ROOT/c/$store/segments"
  ask node remove $store --force --yes > /dev/null
  beside_client rebuilding degraded_stripes '== 0'
done
slowdown rebuilding
until_true 1800 is_consistent || fsck_clean

first_writes replicas
first_writes cold
"$DFS" sync "$M1"
rm "$M1/cold/data"
start=$SECONDS
await_space 300 $((others + size * 1024 / 50))
echo "the space of the deleted file is free after $((SECONDS - start)) s"
disk_alone
