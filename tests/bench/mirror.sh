#!/bin/bash
# `dfs snapshot diff` and `dfs mirror` beside rsync: between the same two secure clusters, over the same sshd, with the same changes.
#
#   ninja -C build/release dfs_programs loader && tests/bench/mirror.sh
#
# FILES="N..." idle files (100000 1000000). LARGE=N MiB over the slow link (256). Needs root, and a machine on which nothing else runs.
. "$(dirname "$0")/../cluster/lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/mirror.sh"
up --nameservers 1 --stores 1 --mounts 1
standby_dev up --closed --stores 1
start_sshd
ssh-keygen -q -t ed25519 -N '' -f "$ROOT/ssh/rsync"
cat "$ROOT/ssh/rsync.pub" >> "$ROOT/ssh/authorized"

timed() { # LABEL COMMAND...: leaves its output in $ROOT/out
  python3 - "$ROOT/out" "$@" << 'END'
import resource, subprocess, sys, time
start = time.monotonic()
with open(sys.argv[1], 'w') as out:
    subprocess.run(sys.argv[3:], stdout=out, stdin=subprocess.DEVNULL, check=True)
memory = resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss >> 10
print(f'{sys.argv[2]:52} {time.monotonic() - start:8.2f} s {memory:5} MiB', end='')
END
}
sample_memory() { # VERB: of that `dfs mirror`, in KiB, to a file; until it is killed
  while sleep 0.25; do
    pgrep -f "^$DFS mirror $1" | while read -r pid; do grep -s VmRSS "/proc/$pid/status"; done || true
  done > "$ROOT/$1.memory"
}
memory_by_fifth() { # VERB LABEL
  awk -v label="$2" '{ kib[NR] = $2 } END {
    for (i = 1; i <= NR; ++i) if (kib[i] > peak[fifth = int((i - 1) * 5 / NR)]) peak[fifth] = kib[i]
    printf "  %s, the most in each fifth of the time:", label
    for (i = 0; i < 5; ++i) printf " %d", peak[i] / 1024
    print " MiB" }' "$ROOT/$1.memory"
}
begin() { # NAME
  A=$M1/$1 B=$S/$1
  authorize "$1" "$A"
  DFS_SSH=$(ssh_with "$1")
  export DFS_SSH
}
by_mirror() { # LABEL ARGUMENT...
  on_standby timed "$1, dfs mirror" "$DFS" mirror "${@:2}" "$B" --json
  printf ' %12s bytes\n' "$(jq '.entries[0].receivedBytes' "$ROOT/out")"
}
by_rsync() { # LABEL: in place and with its delta algorithm; durable at the end, as a mirror is
  timed "$1, rsync" sh -ec "rsync -aHAX --delete --inplace --stats --no-human-readable -e '$(ssh_with rsync) -p $SSH_PORT' 127.0.0.1:$A/ $B
    $DFS sync $B"
  printf ' %12s bytes\n' "$(sed -n 's/^Total bytes received: //p' "$ROOT/out")"
}
change_files() { # ROUND: 100 files, spread over all directories
  local directories=("$A"/*/) n names
  for n in $(seq 100); do
    names=("${directories[n * 37 % ${#directories[@]}]}"*)
    head -c 1000 /dev/urandom >> "${names[n + $1]}"
  done
}

for files in ${FILES:-100000 1000000}; do
  begin "tree$files"
  "$DFS_BUILD/tests/loader" "$(member nameservers address)" "tree$files" "$files" 1000 > /dev/null
  sample_memory serve & sender=$!
  sample_memory add &
  by_mirror "$files files: first copy" add --no-timer "$(url "$A")"
  kill $sender $!
  memory_by_fifth serve "the sender"
  memory_by_fifth add "the receiver"
  for round in 1 2 3; do
    snapshot create "$A" "before$round"
    change_files "$round"
    snapshot create "$A" "after$round"
    timed "$files files: 100 changes, dfs snapshot diff" "$DFS" snapshot diff "$A" "before$round" "after$round"
    echo
    equal "$(wc -l < "$ROOT/out")" 100
    by_mirror "$files files: 100 changes" sync
  done
  standby mirror rm "$B" -q
  change_files 4
  by_rsync "$files files: 100 changes"
done

begin small
mkdir -p "$A/directory"
for n in $(seq 100); do head -c 100k /dev/urandom > "$A/directory/$n"; done
fill "$A/image" 64
standby mirror add "$(url "$A")" "$B" --no-timer -q
small_changes() { # BY NAME ARGUMENT...
  mv "$A"/directory* "$A/directory-$2"
  "$1" "rename a directory of 10 MB" "${@:3}"
  head -c 4096 /dev/urandom | dd of="$A/image" bs=4096 seek=9999 conv=notrunc status=none
  touch -d "$RANDOM seconds ago" "$A/image" # rsync compares whole seconds
  "$1" "overwrite 4 KiB of 64 MiB" "${@:3}"
}
small_changes by_mirror a sync
standby mirror rm "$B" -q
small_changes by_rsync b

begin large
mkdir "$A"
fill "$A/file" "${LARGE:-256}"
echo 100 100 > "$ROOT/link"
slow=$(free_port)
python3 "$here/../bench/relay.py" "$ROOT/link" "$slow:$SSH_PORT" &
sleep 1
SSH_PORT=$slow
by_mirror "${LARGE:-256} MiB at 100 Mbit/s and 100 ms" add --no-timer "$(url "$A")"
standby mirror rm "$B" -q
rm "$B/file"
by_rsync "${LARGE:-256} MiB at 100 Mbit/s and 100 ms"
