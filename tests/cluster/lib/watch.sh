# shellcheck shell=bash
# What the tests of `dfs watch` and `-o notify` share. Source it after lib.sh.
#
# PATIENCE=N: seconds that an event may take (30).
export PATIENCE=${PATIENCE:-30} PYTHONDONTWRITEBYTECODE=1

addresses() { name_servers address | paste -sd ,; }
mount_with() { # NAME OPTIONS: at $ROOT/NAME
  mkdir -p "$ROOT/$1"
  "$DFS_MOUNT" "$ROOT/$1" --config /dev/null --nameserver "$(addresses)" --log-file "$ROOT/c/log/$1.log" \
    -o "$2${DFS_OPTION:+,$DFS_OPTION}" > /dev/null
}
follow() { # NAME COMMAND...: starts a `dfs watch` or an inotifywait, and waits until it watches. Its lines go to $ROOT/NAME.out
  : > "$ROOT/$1.err"
  "${@:2}" > "$ROOT/$1.out" 2> "$ROOT/$1.err" &
  until_true "$PATIENCE" grep -qE 'watching|Watches established' "$ROOT/$1.err" || fail "${*:2}: $(< "$ROOT/$1.err")"
}
line() { (IFS=$'\t' && echo "$*"); } # COLUMN...
tells() { # NAME COLUMN...: waits for that line
  until_true "$PATIENCE" grep -qxF -- "$(line "${@:2}")" "$ROOT/$1.out" ||
    fail "$1 lacks '${*:2}': $(tail -n 30 "$ROOT/$1.out" "$ROOT/$1.err")"
}
is_silent_about() { ! grep -E -- "$2" "$ROOT/$1.out" || fail "$1 tells of $2"; } # NAME PATTERN
cursor_of() { "$DFS" watch "$@" --once --json 2> /dev/null | jq -ers 'last.cursor'; } # PLACE: the present one
