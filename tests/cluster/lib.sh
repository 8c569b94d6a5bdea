# What the tests of real clusters share. Source it; it makes $ROOT, and takes everything down at the end, however that comes.
#
# A test is a script that exits 0 if what its head claims holds, or 77 if it is skipped. DFS_BUILD names the build to test, and
# DFS_PROFILE the kind of cluster that `up` makes: by default a secure group of three name servers (docs/testing.md).
set -euo pipefail
export LC_ALL=C.UTF-8
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

# The script starts again under a subreaper, whose descendants are exactly its processes. So its lines before this file run twice.
PROCESSES=(/usr/bin/python3 -S -I "$here/lib/processes.py")
[ $$ != 1 ] || export TEST_REAPER=1 # the first process of a PID namespace adopts orphans anyway
[[ ${TEST_REAPER:-} = @($$|$PPID) ]] || exec "${PROCESSES[@]}" run "$BASH" "-h${-//[^x]/}" "$0" "$@"

cmake_of_the_build=$(command -v cmake || true) # The one in /usr/bin may be too old.
cmake() { "$cmake_of_the_build" "$@"; }
PATH=/usr/bin:/bin:$PATH # a wrapper around python3, as pyenv has it, takes longer than some tests wait
DFS_BUILD=${DFS_BUILD:-$here/../../build/release}
DFS=$DFS_BUILD/tools/dfs
DFS_MOUNT=$DFS_BUILD/fuse-client/dfs-mount
PROFILE=${DFS_PROFILE:-default} CLOSED=yes GROUP_SIZE=3 CONTAINERS=()
case $PROFILE in
  default | container) ;;
  single) CLOSED=${DFS_CLOSED:-} GROUP_SIZE=1 ;;
  sync) export DFS_OPTION=sync ;; # for each mount that is given no other options
  watched) DFS_WATCHED=yes ;;
  *)
    echo "DFS_PROFILE must be default, single, sync, watched or container, not $PROFILE" >&2
    exit 2
    ;;
esac
unset DFS_CLOSED # a name server would take it for its setting
ROOT=$(mktemp -d /tmp/dfs-test.XXXXXX) # mktemp puts what nobody else has in the place of the X
export DFS_STATE_DIR=$ROOT/state DFS_KEYS=$ROOT/keys
if [ "$(id -u)" -ne 0 ]; then
  echo "tests of real clusters mount file systems: run them as root"
  exit 1
fi
[ -e /dev/fuse ] || { echo "there is no /dev/fuse on this machine"; exit 1; }

finish() {
  local code=$?
  trap : TERM INT HUP
  set +e
  if ! stop_watcher && [ $code -eq 0 ]; then
    echo "FAILED: the watcher has died" >&2
    code=1
  fi
  if [ $code -ne 0 ] && [ $code -ne 77 ]; then
    echo "--- failed with $code; the ends of the logs:"
    "$DFS" status --root "$ROOT/c" 2>&1 | head -40
    for f in "$ROOT"/c/log/*.log "$ROOT"/c/log/*.out "$ROOT"/data/log/*.log "$ROOT/looker.log"; do
      [ -s "$f" ] && { echo "== $f"; tail -n 15 "$f"; }
    done
    [ -n "${DFS_KEEP_LOGS:-}" ] && mkdir -p "$DFS_KEEP_LOGS" && cp -r "$ROOT"/c/log "$DFS_KEEP_LOGS/$(basename "$(dirname "$0")")-$(basename "$0" .sh)"
  fi
  declare -F extra_cleanup > /dev/null && extra_cleanup
  [ ${#CONTAINERS[@]} -eq 0 ] || kill -9 "${CONTAINERS[@]}"
  [ -e "$ROOT/c/cluster.json" ] && timeout 60 "$DFS" dev down --root "$ROOT/c" > /dev/null 2>&1
  # The unmount of a stopped mount on a loop device would wait for it, unless it is forced.
  grep -F " $ROOT/" /proc/self/mountinfo | awk '/ - fuseblk\.dfs / {print $5}' | sort -r | while read -r m; do umount -cilf "$m"; done
  grep -F " $ROOT/" /proc/self/mountinfo | awk '{print $5}' | sort -r | while read -r m; do umount -l "$m"; done
  kill_leftovers
  rm -rf "$ROOT"
  exit $code
}
kill_leftovers() { "${PROCESSES[@]}" kill-all; } 2> /dev/null # all that the script has started; the subreaper reports survivors
trap finish EXIT

fail() { echo "FAILED: $*" >&2; exit 1; }
say() { echo "$(date +%T) $*"; }
skip_part() { echo "SKIPPED: $*"; } # REASON: tests/run.sh counts these lines
skip() { skip_part "$@"; exit 77; }
up() { # [--open] OPTION...: `dfs dev up`. --open, --closed and --nameservers override the profile
  # Three hybrid machines: up --stores 6 --classes ssd,hdd --hosts a,a,b,b,c,c
  local options=() mounts=0 size='' n
  [ -e "$ROOT/c/cluster.json" ] || size=$GROUP_SIZE
  while [ $# -gt 0 ]; do
    case $PROFILE:$1 in
      *:--open) CLOSED= ;;
      *:--closed) CLOSED=yes ;;
      *:--nameservers) size=$2; shift ;;
      container:--mounts) mounts=$2; options+=(--mounts 0); shift ;;
      *) options+=("$1") ;;
    esac
    shift
  done
  "$DFS" dev up --root "$ROOT/c" ${CLOSED:+--closed} ${size:+--nameservers "$size"} "${options[@]}" > /dev/null
  for n in $(seq "$mounts"); do mount_in_container "$ROOT/c/mount$n"; done
  [ -z "$CLOSED" ] || [ -s "$ROOT/phrase" ] || ask security phrase > "$ROOT/phrase"
  [ -z "${DFS_WATCHED:-}" ] || look_on
}
small_disk() { # STORE SIZE, before `up`: that store gets a file system of its own, as in `small_disk store1 400M`
  truncate -s "$2" "$ROOT/$1.image"
  mkfs.ext4 -q -m 0 "$ROOT/$1.image"
  mkdir -p "$ROOT/c/$1"
  mount -o loop "$ROOT/$1.image" "$ROOT/c/$1"
}
mount_in_container() { # DIRECTORY: dfs-mount gets its own PID namespace and /proc, so it cannot see the threads that call it
  mkdir -p "$1"
  mount --bind --make-shared "$1" "$1"
  unshare --pid --fork --kill-child --mount-proc --propagation unchanged \
    "$DFS_MOUNT" "$1" -f -o "norecover${DFS_OPTION:+,$DFS_OPTION}" --config /dev/null \
    --nameserver "$(name_servers address | paste -sd ,)" &> "$ROOT/c/log/${1##*/}.log" &
  CONTAINERS+=($!)
  disown $!
  until_true 60 grep -qE " $1 .* fuse(blk)?.dfs " /proc/self/mountinfo || fail "the container does not mount $1"
}
look_on() { # Another mount reads names, attributes and beginnings of files all the time, so that nobody has anything to himself.
  local ns
  [ ! -e "$ROOT/looker" ] || return 0 # it goes on with a cluster that was started again
  ns=$(python3 -c "import json, sys; print(json.load(open(sys.argv[1]))['nameservers'][0]['address'])" "$ROOT/c/cluster.json")
  mkdir "$ROOT/looker"
  "$DFS_MOUNT" "$ROOT/looker" --nameserver "$ns" --log-file "$ROOT/looker.log" -o noatime,norecover # tests look at access times
  while kill -0 $$ && sleep 0.1; do # files vanish and servers fail meanwhile
    timeout 30 find "$ROOT/looker" -xdev -type f -size -100k -exec head -q -c 100 {} + || true
  done > /dev/null 2>&1 < /dev/null &
  echo $! > "$ROOT/looker.pid"
  disown $!
}
pid_of_mount() { # DIRECTORY: of the dfs-mount that serves it. Does not access the mount, which may hang
  local major minor device owner notes=/run/dfs/mounts
  read -r major minor owner < <(awk -v path="$1" '$5 == path && / - fuse(blk)?\.dfs / { device = $3; owner = $NF }
    END { sub(/.*user_id=/, "", owner); split(device, number, ":"); print number[1] + 0, number[2] + 0, owner + 0 }' /proc/self/mountinfo)
  [ "$owner" = 0 ] || notes=/tmp/dfs-mounts-$owner
  device=$((minor & 0xff | major << 8 | minor >> 8 << 20)) # st_dev
  jq -e --arg path "$1" 'select(.path == $path and .pid > 1).pid' "$notes/$device.json" | grep . # in a container it is 1
}
kill_matching() { "${PROCESSES[@]}" kill "$@"; } # SIGNAL PATTERN: among this test's processes; for those whose pid cannot be known
stop_watcher() { # fails if the loop of look_on or its mount has ended already
  [ -e "$ROOT/looker.pid" ] || return 0
  kill -9 "$(< "$ROOT/looker.pid")" && pgrep -f -- "dfs-mount $ROOT/looker " > /dev/null
}
remount_in_kernel() { # DIRECTORY [OPTION]: without mount.dfs, and by mount(2): FUSE refuses a remount through the newer calls
  LIBMOUNT_FORCE_MOUNT2=always mount -i -o "remount${2:+,$2}" "$1"
}
load_backup() { "$DFS" load "$@" ${CLOSED:+--phrase-file "$ROOT/phrase"}; }
dev() { "$DFS" dev "$1" --root "$ROOT/c" "${@:2}"; }
M1=$ROOT/c/mount1
M2=$ROOT/c/mount2

free_port() { python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])'; }
until_true() { # SECONDS COMMAND...
  local end=$((SECONDS + $1))
  shift
  until "$@"; do
    [ $SECONDS -lt $end ] || return 1
    sleep 0.1
  done
}
healthy() { [ "$("$DFS" health --root "$ROOT/c" 2>/dev/null)" = ok ]; }
fsck_clean() {
  local out
  out=$("$DFS" fsck --root "$ROOT/c") || { echo "$out"; fail "fsck found errors"; }
  case $out in *" 0 errors, 0 warnings"*) ;; *) echo "$out"; fail "fsck is not clean" ;; esac
}
ask() { "$DFS" "$@" --root "$ROOT/c"; }
as_uid() { # UID COMMAND...: with a client key of that user's own, if the cluster is secure
  local keys=$DFS_KEYS${CLOSED:+-$1}
  if [ -n "$CLOSED" ] && [ ! -d "$keys" ]; then
    ask invite client 2> /dev/null | DFS_KEYS=$keys "$DFS" join --key-only --name "user$1" > /dev/null
    chown -R "$1" "$keys"
  fi
  DFS_KEYS=$keys setpriv --reuid "$1" --regid "$1" --clear-groups "${@:2}"
}
lock_fuse_device() { exec 8> /run/lock/dfs-test-fuse && flock 8; } # for the rest of a script that changes or needs its mode
status_token() { cat "$DFS_KEYS"/*/status-token 2> /dev/null || true; } # empty for an open cluster
status_page() { # CURL-ARGUMENT...: with that token
  local token
  token=$(status_token)
  curl -s --noproxy '*' ${token:+-H "Authorization: Bearer $token"} "$@"
}
status_has() { grep -q "$1" <<< "$(ask status)"; }
status_lacks() { # WORDS: fails too if there is no status
  local text
  text=$(ask status) && ! grep -q "$1" <<< "$text"
}
member() { # KIND FIELD: of the first of the cluster's nameservers, stores or mounts
  jq -er ".$1[0].$2" "$ROOT/c/cluster.json"
}
name_servers() { jq -r ".nameservers[].${1:-id}" "$ROOT/c/cluster.json"; } # [FIELD]: one a line
each_name_server() { # kill|stop|cont|start
  local id
  for id in $(name_servers); do dev "$1" "$id"; done
}
reported_leader() { "$DFS" status --root "$ROOT/c" --json 2> /dev/null | jq -r '.nameservers[] | select(.leading).id' | grep .; }
of_leader() { # FIELD: waits until a name server leads
  local id
  id=$(until_true 60 reported_leader) || fail "no name server leads"
  jq -er --arg id "$id" ".nameservers[] | select(.id == \$id).$1" "$ROOT/c/cluster.json"
}
restart_leader() { # [SECONDS]: kills it, and starts it after that time; in a group, not before another has taken over
  local id
  id=$(of_leader id)
  dev kill "$id"
  sleep "${1:-0}"
  [ "$(name_servers)" = "$id" ] || of_leader id > /dev/null
  dev start "$id"
}
await_load() { until_true 60 grep -qs synced "$1" || fail "load.py has synced nothing"; } # JOURNAL
answering() { SHELL=/bin/bash script -qec "$(printf '%q ' "${@:2}")" /dev/null <<< "$1"; } # REPLY COMMAND...: typed on a terminal
ends_with() { # CODE WORDS COMMAND...: its exit code, and what it says
  local code=0
  "${@:3}" > "$ROOT/said" 2>&1 || code=$?
  { [ "$code" = "$1" ] && grep -q -- "$2" "$ROOT/said"; } || fail "${*:3}: $code, not $1 and '$2': $(cat "$ROOT/said")"
}
