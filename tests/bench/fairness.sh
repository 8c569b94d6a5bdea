#!/bin/bash
# Milliseconds that a user's `ls -l` and save take on an idle cluster, and beside ten mounts that run find or create tiny or empty files;
# and how fast the ten work.
#
#   [DFS_BUILD=DIR] tests/bench/fairness.sh
#
# The ten stand for other machines, so they and their programs run at idle priority. Needs root, and a machine on which nothing else runs.
. "$(dirname "$0")/../cluster/lib.sh"
up --stores 2 --mounts 2 --replicas 2

at_idle_priority() { # COMMAND...: the scheduler first shares the processors between sessions (autogroups), and each server has its own
  setsid --wait bash -c '[ ! -e /proc/self/autogroup ] || echo 19 > /proc/self/autogroup; exec chrt --idle 0 "$@"' - "$@"
}

cat > "$ROOT/user.py" <<'P'
import os, statistics, subprocess, sys, time
took = {'ls -l': [], 'save': []}


def timed(what, command):
    time.sleep(0.1)
    began = time.monotonic()
    command()
    took[what].append(1000 * (time.monotonic() - began))


def save():
    with open(f'{directory}/new', 'w') as file:
        print('text', file=file, flush=True)
        os.fsync(file)
    os.rename(f'{directory}/new', f'{directory}/1')


for n in range(1, 31):
    directory = f'{sys.argv[1]}/{n}/text'
    timed('ls -l', lambda: subprocess.run(['ls', '-l', directory], stdout=subprocess.DEVNULL, check=True))
    timed('save', save)
print(os.path.basename(sys.argv[1]), *(f'{what}: median {statistics.median(ms):.1f}, mean {statistics.mean(ms):.1f};' for what, ms in took.items()))
P
mkdir -p "$M2"/{idle,find,create,empty}/{1..30}/text "$M2"/tree/{1..500}
printf '%s\n' "$M2"/{idle,find,create,empty}/{1..30}/text/{1..20} "$M2"/tree/{1..500}/{1..100} | xargs touch
"$DFS" umount "$M2"
for n in {1..10}; do
  mkdir "$ROOT/busy$n"
  at_idle_priority "$DFS_MOUNT" "$ROOT/busy$n" -f --nameserver "$(name_servers address | paste -sd ,)" -o mem=64M &> /dev/null &
  disown
  until_true 60 test -d "$ROOT/busy$n/tree"
done

beside() { # NAME FILES COMMAND: which each busy mount repeats, with its path in $0 and a new name in $1, and which handles so many FILES
  local n began=$EPOCHREALTIME
  touch "$ROOT/$1.runs"
  for n in {1..10}; do
    at_idle_priority bash -c "while [ -e $ROOT/$1.runs ]; do set -- \$\$.\$((++round)); $3; echo; done; sync \$0" \
      "$ROOT/busy$n" >> "$ROOT/$1.rounds" &
  done
  sleep 2
  python3 "$ROOT/user.py" "$M1/$1"
  rm "$ROOT/$1.runs"
  wait
  awk "END { printf \"  the ten: %d files a second\n\", NR * $2 / ($EPOCHREALTIME - $began) }" "$ROOT/$1.rounds"
}
python3 "$ROOT/user.py" "$M1/idle"
beside find 50000 'find $0/tree -size +1'
beside create 500 'mkdir $0/tree/$1; for i in {1..500}; do echo $i > $0/tree/$1/$i; done'
beside empty 2000 'mkdir $0/tree/$1; touch $0/tree/$1/{1..2000}'
