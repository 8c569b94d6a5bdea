#!/bin/bash
# Cold data (4+2) beside three replicas, on one cluster of seven stores: space, sequential reads, also with two stores down, the first write
# to a block, what a client gets while data is converted or rebuilt, and how soon space returns.
#
#   tests/bench/cold.sh     with files of SIZE_MIB (2048); each sample of the client takes three times SAMPLE_SEC (8)
#
# Needs root, fio, eight times that size of disk, and a machine on which nothing else runs: it drops the page cache, unless CACHED is set.
: "${DFS_PROFILE:=single}"
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../cluster/lib.sh"
. "$here/lib/cold.sh"
size=${SIZE_MIB:-2048}
DFS_BACKUP_EVERY=0 up_machines 7 --replicas 3 --mounts 2
"$DFS" keep "$M1" --days 0 > /dev/null
mkdir "$M1"/{cold,replicas}

write() { fio --name=x --filename="$M1/$1" --size="$2M" --rw=write --bs=1M --fallocate=none --end_fsync=1 > /dev/null; }
ratio() { awk "BEGIN { printf \"%.3f times the data\", $1 / 1024 / $size }"; } # KIB
drop_caches() { [ -n "${CACHED:-}" ] || { sync && echo 3 > /proc/sys/vm/drop_caches; }; }
client() { # WORDS
  local job
  printf 'client %s, KiB/s:' "$1"
  for job in write:1M read:1M randread:4k; do
    fio --name=x --filename="$M1/work" --rw="${job%:*}" --bs="${job#*:}" --direct=1 --time_based --runtime="${SAMPLE_SEC:-8}" --minimal |
      awk -F';' -v job="$job" '{ printf "  %s %d", job, $7 + $48 }'
  done
  echo
}
beside_client() { # WORDS CONDITION...: up to five samples, of which the last may outlast the work
  local start=$SECONDS samples=0
  until "${@:2}"; do
    if ((++samples <= 5)); then client "while $1"; else sleep 1; fi
  done
  echo "$1 took at most $((SECONDS - start)) s"
  client afterwards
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
fd, times = os.open(sys.argv[1], os.O_WRONLY), []
for at in range(8192, os.fstat(fd).st_size, 8 << 20)[:50]:
    start = time.monotonic()
    os.pwrite(fd, b'x' * 4096, at)
    os.fsync(fd)
    times.append((time.monotonic() - start) * 1000)
print(f'first write and fsync, {sys.argv[2]}: median {sorted(times)[len(times) // 2]:.1f} ms, worst {max(times):.1f} ms')
PYTHON
}
degraded_stripes() { ask status --json | jq -e ".stripes.degraded $1" > /dev/null; } # COMPARISON

write work $((size / 4))
write replicas/data "$size"
others=$(stored_kib)
write cold/data "$size"
echo "space of replicas: $(ratio $(($(stored_kib) - others)))"
for _ in 1 2; do client before; done
policy set "$M1/cold" --cold 4+2 --after 0 --yes
has_begun() { ! has_code replicas "$M1/cold/data"; }
until_true 120 has_begun || fail "nothing is converted"
beside_client converting has_code 4+2 "$M1/cold/data"
until_true 30 stores_at_most $((others + size * 1024 * 151 / 100)) || true
echo "space of 4+2: $(ratio $(($(stored_kib) - others)))"

reads "with all stores"
for store in store1 store2; do
  ask node maintain $store --force > /dev/null
  dev kill $store
done
until_true 60 degraded_stripes '> 0' || fail "the stores are not missed"
reads "with two stores down"
dev start store1
ask node maintain store1 --end > /dev/null
sleep 10
ask node remove store2 --force --yes > /dev/null
rm -r "$ROOT/c/store2"
beside_client rebuilding degraded_stripes '== 0'
until_true 1800 is_consistent || fsck_clean

first_writes replicas
first_writes cold
"$DFS" sync "$M1"
rm "$M1/cold/data"
start=$SECONDS
await_space 300 $((others + size * 1024 / 50))
echo "the space of the deleted file is free after $((SECONDS - start)) s"
