# shellcheck shell=bash
# Runs checks and counts their results. A check passes with exit code 0 and is skipped with 77. One that passes may name parts that it
# skipped, in lines that begin with "SKIPPED: " or in GoogleTest's summary.
results=$(mktemp -d)
trap 'rm -rf "$results"' EXIT
touch "$results"/{all,seconds}
passed_before= # if set, a file that lists complete passes: these checks are not repeated

check() { # NAME COMMAND...: its output comes when it ends. Fails if the command does
  local name=$1 log=$results/${1//\//_}.log start=$SECONDS word skips=
  if [ -n "$passed_before" ] && grep -qxF -- "$name" "$passed_before"; then
    echo "passed $name" >> "$results/all"
    echo "--- passed earlier: $name"
    return
  fi
  "${@:2}" > "$log" 2>&1 < /dev/null
  case $? in
    0) word=passed skips=$(skipped_parts "$name" < "$log") ;;
    77) word=skipped name="$name: $(sed -n 's/^SKIPPED: //p' "$log" | tail -n 1)" ;;
    *) word=FAILED ;;
  esac
  {
    flock 9
    printf '%s\n' "$word $name" ${skips:+"$skips"} >&9
    [ -z "$passed_before" ] || [ "$word$skips" != passed ] || echo "$name" >> "$passed_before"
    echo "$((SECONDS - start)) $1" >> "$results/seconds"
    printf '\n=== %s\n' "$1"
    cat "$log"
    printf -- '--- %s: %s (%s s)\n' "$word" "$1" $((SECONDS - start))
  } 9>> "$results/all"
  [ $word != FAILED ]
}

skipped_parts() { # NAME. stdin: its output
  awk -v name="$1" '
    sub(/^SKIPPED: /, "") { print "skipped part of " name ": " $0 }
    /^\[  SKIPPED \] [0-9]+ test/ { for (i = 1; i <= $4; ++i) print "skipped part of " name ": test " i " of " $4 }'
}

prerequisite() { passed_before='' check "$@"; } # for what later checks need, which a resumed run therefore repeats

side_by_side() ( # [JOBS [ALONE]]. stdin: NAME TAB COMMAND, one a line. So many at a time, or one per core
  alone=${2:-^$} # a regular expression for the names beside which no other runs
  any=
  while IFS=$'\t' read -r name command; do
    while [ "$(jobs -rp | wc -l)" -ge "${1:-$(nproc)}" ]; do wait -n; done
    [[ ! $name =~ $alone ]] || wait
    check "$name" eval "$command" &
    [[ ! $name =~ $alone ]] || wait
    any=yes
  done
  wait
  [ -n "$any" ] || check "nothing was there to run" false
)

terminate_tree() { # PID. Prints the processes to wait for
  local child children awaited=yes
  # It stays stopped until its descendants run again. So it starts and records nothing more, and its exit orphans no process group with a
  # stopped member: the kernel would send that group SIGHUP, which can kill a test's cleanup.
  kill -STOP "$1" || return
  children=$(pgrep -P "$1")
  # timeout would pass the signal on twice, and the second one can kill its test's cleanup. It ends when that is done.
  [[ -z $children || $(ps -o comm= -p "$1") != timeout ]] || awaited=
  for child in $children; do
    if [ -n "$awaited" ]; then terminate_tree "$child"; else terminate_tree "$child" > /dev/null; fi
  done
  [ -z "$awaited" ] || kill -TERM "$1"
  kill -CONT "$1"
  echo "$1"
} 2> /dev/null

has_exited() { [[ $(ps -o stat= -p "$1") == @(|Z*) ]]; }

interrupted() { # PID
  local pid
  echo "interrupted: stopping the running tests" >&2
  for pid in $(terminate_tree "$1"); do
    until has_exited "$pid"; do sleep 0.1; done
  done
  exit 130
}

run_and_report() { # COMMAND...: which runs checks. Fails if any did
  local name failed
  { trap '' INT; "$@"; true; } & # in the background, or the shell would handle signals only afterwards
  trap 'interrupted $!' INT TERM HUP
  wait $! || check "the run came to its end" false
  if [ "$(wc -l < "$results/seconds")" -gt 20 ]; then
    printf '\n=== the slowest, of %s s in all\n' $SECONDS
    sort -rn "$results/seconds" | sed -n '1,20s/ / s  /p'
  fi
  sed -n 's/^FAILED //p' "$results/all" | while read -r name; do # again, for those who see only the end of the output
    printf '\n=== failed: %s\n' "$name"
    grep -m 1 -B 15 '^--- failed with' "$results/${name//\//_}.log" # a cluster test's own words, before its daemons' logs
    tail -n 60 "$results/${name//\//_}.log"
  done
  echo
  sed -n 's/^skipped/&:/p' "$results/all"
  sed -n 's/^FAILED/failed:/p' "$results/all"
  failed=$(grep -c ^FAILED "$results/all")
  echo "$(grep -c ^passed "$results/all") passed, $failed failed, $(grep -c ^skipped "$results/all") skipped"
  [ "$failed" -eq 0 ]
}
