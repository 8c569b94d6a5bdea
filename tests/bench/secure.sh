#!/bin/bash
# What a secure cluster costs.
#
#   tests/bench/secure.sh cost         an open and a secure cluster in turn, for ROUNDS (5): two stores, two replicas, all over TCP
#   tests/bench/secure.sh libraries    GnuTLS against OpenSSL; needs libssl-dev
#
# Needs root, and a machine on which nothing else runs.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../cluster/lib.sh"

libraries() {
  openssl req -x509 -newkey ed25519 -nodes -subj /CN=bench -keyout "$ROOT/key" -out "$ROOT/certificate" 2> /dev/null
  cc -O2 "$here/../bench/tls_libraries.c" -lgnutls -lssl -lcrypto -o "$ROOT/tls_libraries"
  "$ROOT/tls_libraries" "$ROOT/certificate" "$ROOT/key"
}

export DFS_NO_LOCAL_SOCKET=true # or data would bypass TCP and TLS
cluster=$ROOT/bench pids=()
start() { # [--closed]. Not by `dfs dev`, whose open clusters use Unix sockets
  local n common=(--config /dev/null --log-level error)
  mkdir -p "$cluster/mount"
  "$DFS_BUILD/nameserver/dfs-nameserver" "${common[@]}" --data "$cluster/name" --create "$@" --replicas 2 --nodes-expected 2 \
    --listen 127.0.0.1:11400 --http 127.0.0.1:0 &
  pids=($!)
  until_true 10 test -e "$cluster/name/vote"
  for n in 1 2; do
    "$DFS_BUILD/storaged/dfs-storaged" "${common[@]}" --data "$cluster/store$n" --name "store$n" --nameserver 127.0.0.1:11400 \
      --listen "127.0.0.1:1141$n" &
    pids+=($!)
  done
  until_true 30 "$DFS" health --nameserver 127.0.0.1:11400 > /dev/null 2>&1
  "$DFS_MOUNT" "${common[@]}" -f "$cluster/mount" --nameserver 127.0.0.1:11400 &
  pids+=($!)
  until_true 30 mountpoint -q "$cluster/mount"
}
extra_cleanup() {
  [ ${#pids[@]} -gt 0 ] || return 0
  umount "$cluster/mount"
  kill "${pids[@]:0:3}"
  wait "${pids[@]}"
  pids=()
  rm -rf "$cluster" "$DFS_KEYS"
}

measure() { # MODE: appends "STEP MODE VALUE" lines
  python3 - "$1" "$cluster/mount" "$ROOT/tree.tar" "$DFS" "${pids[@]}" >> "$ROOT/figures" << 'P'
import fcntl, mmap, os, subprocess, sys, time
mode, mount, tree, dfs, *pids = sys.argv[1:]

def cpu():
    fields = [open(f'/proc/{pid}/stat').read().rsplit(')')[-1].split() for pid in pids]
    return sum(int(f[11]) + int(f[12]) for f in fields) / os.sysconf('SC_CLK_TCK')

def report(step, clock, work, count=1, scale=1):
    began = clock()
    for i in range(count):
        work(i)
    print(step, mode, (clock() - began) * scale)

def run(*commands):
    return lambda _: [subprocess.run(command, check=True) for command in commands]

def create_synced(i):
    file = os.open(f'{mount}/synced{i}', os.O_WRONLY | os.O_CREAT)
    os.fsync(file)
    os.close(file)

big = f'{mount}/big'
report('write_GiB_cpu_s', cpu, run(['dd', 'if=/dev/zero', f'of={big}', 'bs=1M', 'count=1024', 'conv=fsync', 'status=none']))
report('read_GiB_cpu_s', cpu, run(['dd', f'if={big}', 'of=/dev/null', 'bs=1M', 'iflag=direct', 'status=none']))
report('untar_s', time.monotonic, run(['tar', '-xf', tree, '-C', mount], [dfs, 'sync', mount]))
file, page = os.open(big, os.O_RDONLY | os.O_DIRECT), mmap.mmap(-1, 4096)
report('read_4k_us', time.monotonic, lambda i: os.preadv(file, [page], i % 16 * 4096), 5000, 1e6 / 5000)
report('flock_us', time.monotonic, lambda i: fcntl.flock(file, fcntl.LOCK_UN if i % 2 else fcntl.LOCK_EX), 5000, 1e6 / 5000)
report('create_fsync_us', time.monotonic, create_synced, 500, 1e6 / 500)
P
}

cost() {
  tar -cf "$ROOT/tree.tar" -C /usr/include c++ linux
  for _ in $(seq "${ROUNDS:-5}"); do
    start && measure open && extra_cleanup
    start --closed && measure secure && extra_cleanup
  done
  python3 - "$ROOT/figures" << 'P'
import statistics, sys
figures = {}
for step, mode, value in map(str.split, open(sys.argv[1])):
    figures.setdefault(step, {}).setdefault(mode, []).append(float(value))
for step, of in figures.items():
    plain, secure = statistics.median(of['open']), statistics.median(of['secure'])
    print(f'{step}: open {plain:.2f}, secure {secure:.2f}, difference {secure - plain:.2f}, ratio {secure / plain:.2f}')
P
}

case ${1:-} in
  cost | libraries) "$@" ;;
  *) fail "say cost or libraries" ;;
esac
