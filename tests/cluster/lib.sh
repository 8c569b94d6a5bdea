# What the tests of real clusters share. Source it; it makes $ROOT, and takes everything down at the end, however that comes.
#
# A test is a script NN-name.sh that exits 0 if what its head claims holds. DFS_BUILD names the build to test.
# With DFS_CLOSED=yes, `up` makes a secure cluster.
set -euo pipefail
export LC_ALL=C.UTF-8
PATH=/usr/bin:/bin:$PATH # a wrapper around python3, as pyenv has it, takes longer than some tests wait

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
DFS_BUILD=${DFS_BUILD:-$here/../../build/release}
DFS=$DFS_BUILD/tools/dfs
DFS_MOUNT=$DFS_BUILD/fuse-client/dfs-mount
ROOT=$(mktemp -d /tmp/dfs-test.XXXXXX) # mktemp puts what nobody else has in the place of the X
CLOSED=${DFS_CLOSED:-}
unset DFS_CLOSED # a name server would take it for its setting
export DFS_STATE_DIR=$ROOT/state DFS_KEYS=$ROOT/keys
if [ "$(id -u)" -ne 0 ]; then
  echo "tests of real clusters mount file systems: run them as root"
  exit 1
fi
[ -e /dev/fuse ] || { echo "there is no /dev/fuse on this machine"; exit 1; }

finish() {
  local code=$?
  set +e
  if [ $code -ne 0 ]; then
    echo "--- failed with $code; the ends of the logs:"
    "$DFS" status --root "$ROOT/c" 2>&1 | head -40
    for f in "$ROOT"/c/log/*.log "$ROOT"/c/log/*.out "$ROOT"/data/log/*.log; do
      [ -s "$f" ] && { echo "== $f"; tail -n 15 "$f"; }
    done
    [ -n "${DFS_KEEP_LOGS:-}" ] && mkdir -p "$DFS_KEEP_LOGS" && cp -r "$ROOT"/c/log "$DFS_KEEP_LOGS/$(basename "$0" .sh)"
  fi
  declare -F extra_cleanup > /dev/null && extra_cleanup
  [ -e "$ROOT/c/cluster.json" ] && timeout 60 "$DFS" dev down --root "$ROOT/c" > /dev/null 2>&1
  grep -F " $ROOT/" /proc/self/mountinfo | awk '{print $5}' | sort -r | while read -r m; do umount -l "$m"; done
  pkill -9 -f -- "$ROOT/" 2>/dev/null
  sleep 0.2
  rm -rf "$ROOT"
  exit $code
}
trap finish EXIT

fail() { echo "FAILED: $*" >&2; exit 1; }
say() { echo "$(date +%T) $*"; }
up() {
  "$DFS" dev up --root "$ROOT/c" ${CLOSED:+--closed} "$@" > /dev/null
  [ -z "$CLOSED" ] || [ -s "$ROOT/phrase" ] || ask security phrase > "$ROOT/phrase"
  [ -z "${DFS_WATCHED:-}" ] || look_on
}
look_on() { # Another mount reads names, attributes and beginnings of files all the time, so that nobody has anything to himself.
  local ns
  [ ! -e "$ROOT/looker" ] || return 0 # it goes on with a cluster that was started again
  ns=$(python3 -c "import json, sys; print(json.load(open(sys.argv[1]))['nameservers'][0]['address'])" "$ROOT/c/cluster.json")
  mkdir "$ROOT/looker"
  "$DFS_MOUNT" "$ROOT/looker" --nameserver "$ns" --log-file "$ROOT/looker.log" -o noatime # tests look at access times
  while sleep 0.1; do timeout 30 find "$ROOT/looker" -xdev -type f -size -100k -exec head -q -c 100 {} +; done > /dev/null 2>&1 < /dev/null &
}
load_backup() { "$DFS" load "$@" ${CLOSED:+--phrase-file "$ROOT/phrase"}; }
dev() { "$DFS" dev "$1" --root "$ROOT/c" "${@:2}"; }
M1=$ROOT/c/mount1
M2=$ROOT/c/mount2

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
status_token() { cat "$DFS_KEYS"/*/status-token 2> /dev/null || true; } # empty for an open cluster
status_page() { # CURL-ARGUMENT...: with that token
  local token
  token=$(status_token)
  curl -s --noproxy '*' ${token:+-H "Authorization: Bearer $token"} "$@"
}
status_has() { grep -q "$1" <<< "$(ask status)"; }
member() { # KIND FIELD: of the first of the cluster's nameservers, stores or mounts
  python3 -c "import json, sys; print(json.load(open(sys.argv[1]))['$1'][0]['$2'])" "$ROOT/c/cluster.json"
}
ends_with() { # CODE WORDS COMMAND...: its exit code, and what it says
  local code=0
  "${@:3}" > "$ROOT/said" 2>&1 || code=$?
  { [ "$code" = "$1" ] && grep -q -- "$2" "$ROOT/said"; } || fail "${*:3}: $code, not $1 and '$2': $(cat "$ROOT/said")"
}
