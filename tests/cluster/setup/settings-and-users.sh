#!/bin/bash
# dfs config writes, checks and shows settings; daemons started by them give up root for new data, and serve old data as its owner.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
chmod 755 "$ROOT"
host=127.53.$((RANDOM % 250)).1
config() { "$DFS" config "$1" "$2" --file "$ROOT/$2.toml" "${@:3}"; }

say "settings"
odd=$'a "b" \\ c\nlisten = "0.0.0.0:1"'
config init name data="$ROOT/lib/name" user=nobody listen="$host:7400" http="$host:7480" log_file="$ROOT/name.log"
config init store data="$ROOT/srv/store" user=nobody nameserver="$host:7400" listen="$host:7410" log_file="$ROOT/store.log"
config init client subdir="/$odd" option=noatime,soft
(umask 077 && config init http)
[ "$(stat -c %a "$ROOT/http.toml")" = 644 ] || fail "the gateway's user cannot read its settings"
ends_with 2 twice config init http proxy=::1 proxy=::2
python3 -c 'import sys, tomllib; assert tomllib.load(open(sys.argv[1], "rb")) == {"subdir": sys.argv[2], "option": ["noatime", "soft"]}' \
  "$ROOT/client.toml" "/$odd"
config init s3
for role in name store client http s3; do
  ends_with 0 "$role.toml: ok" config check $role
  sed 's/^#\([a-z]\)/\1/' "$ROOT/$role.toml" > "$ROOT/all.toml"
  ends_with 0 ": ok" "$DFS" config check $role --file "$ROOT/all.toml"
  ends_with 8 "--force" config init $role
done
[ ! -e "$ROOT/lib" ] || fail "a check has made a directory"
ends_with 0 '^user = "nobody" *# .*/store.toml, line [0-9]*$' config show store
ends_with 0 '^scrub_days = 14 *# default' config show store
DFS_SCRUB_DAYS=3 ends_with 0 '^scrub_days = 3 *# DFS_SCRUB_DAYS' config show store
refused() { # ROLE LINE WORDS
  { cat "$ROOT/$1.toml" && echo "$2"; } > "$ROOT/bad.toml"
  ends_with 2 "$3" "$DFS" config check "$1" --file "$ROOT/bad.toml"
}
refused store 'scrub_day = 1' 'did you mean "scrub_days"'
refused store 'scrub_days = "x"' 'line [0-9]*: scrub_days must be a whole number'
refused store 'repair_share = 200' '1 to 100'
refused name 'log_level = "loud"' 'must be debug'
refused client 'nameserver = ":7400"' 'HOST:PORT'
refused http 'cert = "/nowhere"' 'No such file'
ends_with 2 "HOST:PORT" config init store listen=nowhere --force
ends_with 4 "dfs config init" "$DFS" config check name --file "$ROOT/none.toml"

say "users"
names=$DFS_BUILD/nameserver/dfs-nameserver
(umask 077 && "$names" --config "$ROOT/name.toml" --create-only --replicas 1)
ends_with 1 . "$names" --config "$ROOT/name.toml" --create-only
is_ok() { [ "$("$DFS" health --nameserver "$host:7400" 2> /dev/null)" = ok ]; }
serves_as() { # UID
  local pids=() pid
  "$names" --config "$ROOT/name.toml" &
  pids+=($!)
  (umask 077 && exec "$DFS_BUILD/storaged/dfs-storaged" --config "$ROOT/store.toml") &
  pids+=($!)
  until_true 30 is_ok || fail "$(tail "$ROOT"/*.log)"
  "$DFS" put "$0" "$host:7400:/$1"
  "$DFS" cat "$host:7400:/65534" | cmp - "$0"
  for pid in "${pids[@]}"; do
    [ "$(cat /proc/"$pid"/task/*/status | sed -n 's/^[UG]id:\t//p' | tr '\t' '\n' | sort -u)" = "$1" ] || fail "a thread does not run as $1"
  done
  kill "${pids[@]}"
  wait "${pids[@]}"
  [ -z "$(find "$ROOT/lib/name" "$ROOT/srv/store" ! -uid "$1")" ] || fail "not all data belongs to $1"
}
serves_as 65534
for owner in 4242 0; do
  chown -R $owner:$owner "$ROOT/lib/name" "$ROOT/srv/store"
  serves_as $owner
done
mkdir -m 700 "$ROOT/closed"
ends_with 0 "kept as root.*not accessible to that user" "$names" --data "$ROOT/closed/name" --user nobody --create-only
chown -R nobody "$ROOT/closed/name"
ends_with 1 "not accessible to the data's owner" "$names" --data "$ROOT/closed/name" --user nobody
mkdir -p "$ROOT/disk/other"
ends_with 0 "kept as root.*other files" "$names" --data "$ROOT/disk" --user nobody --create-only
[ "$(stat -c %u "$ROOT/disk")" = 0 ] || fail "a directory with others' files was given away"
mkdir "$ROOT/m"
ends_with 32 "--nameserver" "$DFS_MOUNT" "$ROOT/m" --data "$ROOT/lib"
