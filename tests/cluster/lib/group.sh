# shellcheck shell=bash
# What the tests of groups of name servers share. Source it after lib.sh.

of() { # ID FIELD: of a daemon or mount in cluster.json
  python3 -c '
import json, sys
cluster = json.load(open(sys.argv[1]))
print(*[m[sys.argv[3]] for kind in ("nameservers", "stores", "mounts") for m in cluster[kind] if m["id"] == sys.argv[2]])' \
    "$ROOT/c/cluster.json" "$@"
}
members() { ask group ls 2> /dev/null; }
group_has() { grep -q -- "$1" <<< "$(members)"; }
leader() { members | awk '$3 ~ /^leader/ { print $1 }'; }
followers() { members | awk '$3 ~ /^(voter|standby)/ && / online / { print $1 }'; }
a_follower() { followers | sed -n 1p; }
led_by_another() { [[ $(leader) != @(|$1) ]]; } # NAME
is_complete() { # COUNT: there are so many members, all online, and as many as possible vote
  local list margin=$((($1 - 1) / 2))
  list=$(members)
  [ "$(grep -c ' online ' <<< "$list")" = "$1" ] && grep -q "^$1 name server.*tolerates ${margin/#0/no} " <<< "$list"
}
await_complete() { until_true 60 is_complete "$1" || fail "no group of $1: $(members)"; }
is_healthy() { ask health > /dev/null 2>&1; }
await_healthy() { until_true 90 is_healthy || fail "not healthy: $(ask status)"; }
has_ended() { [[ $(ps -o stat= -p "$1") = @(|Z*) ]]; } # PID
terminate() { # ID: SIGTERM, as a service manager sends it
  local pid
  pid=$(of "$1" pid)
  kill "$pid"
  until_true 20 has_ended "$pid" || fail "$1 does not end"
}
now_ms() { echo $((${EPOCHREALTIME/./} / 1000)); }
within_ms() { # LIMIT COMMAND...
  local start
  start=$(now_ms)
  "${@:2}"
  [ $(($(now_ms) - start)) -le "$1" ] || fail "${*:2} took $(($(now_ms) - start)) ms"
}
make_files() { # DIRECTORY COUNT: each holds its number, and is synced
  local i
  mkdir "$1"
  for ((i = 1; i <= $2; ++i)); do echo $i > "$1/$i"; done
  "$DFS" sync "$1"
}
check_files() { # DIRECTORY COUNT
  [ "$(timeout 60 sh -c 'cat "$1"/*' sh "$1" | sort -n)" = "$(seq "$2")" ] || fail "files in $1 are lost"
}
