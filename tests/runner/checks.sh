# shellcheck shell=bash
# Runs checks and counts their results. A check passes with exit code 0 and is skipped with 77. One that passes may name parts that it
# skipped, in lines that begin with "SKIPPED: " or in GoogleTest's summary.
results=$(mktemp -d)
trap 'rm -rf "$results"' EXIT
touch "$results"/{all,times} # a row of times: part, start and end in seconds since 1970, CPU seconds, name
part=other # the part of the run whose time a check counts for
passed_before= # if set, a file that lists complete passes: these checks are not repeated

check() { # NAME COMMAND...: its output comes when it ends. Fails if the command does
  local name=$1 log=$results/${1//\//_}.log start=$EPOCHREALTIME word times skips=
  if [ -n "$passed_before" ] && grep -qxF -- "$name" "$passed_before"; then
    echo "passed $name" >> "$results/all"
    echo "--- passed earlier: $name"
    return
  fi
  # In a subshell, or the time of other checks that end meanwhile would count too.
  times=$(TIMEFORMAT='%R %U %S'; { time "${@:2}" > "$log" 2>&1 < /dev/null; } 2>&1)
  case $? in
    0) word=passed skips=$(skipped_parts "$name" < "$log") ;;
    77) word=skipped name="$name: $(sed -n 's/^SKIPPED: //p' "$log" | tail -n 1)" ;;
    *) word=FAILED ;;
  esac
  {
    flock 9
    printf '%s\n' "$word $name" ${skips:+"$skips"} >&9
    [ -z "$passed_before" ] || [ "$word$skips" != passed ] || echo "$name" >> "$passed_before"
    printf '\n=== %s\n' "$1"
    if [ $word = passed ]; then grep -av ': info: audit: ' "$log"; else cat "$log"; fi # the simulator's daemons print thousands
    printf -- '--- %s: %s ' "$word" "$1"
    part=$part name=$1 awk -v start="$start" -v file="$results/times" 'END {
      printf "%s\t%.1f\t%.1f\t%.1f\t%s\n", ENVIRON["part"], start, start + $1, $2 + $3, ENVIRON["name"] >> file
      printf "(%.0f s, %.0f s of CPU)\n", $1, $2 + $3 }' <<< "$times"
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
  # A cluster script's subreaper has adopted its daemons, which the script's cleanup needs.
  [[ $(ps -ww -o args= -p "$1") != *"processes.py run "* ]] || children=$(pgrep -oP "$1")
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
  report_times # these show why a run has hit a time limit
  exit 130
}

report_times() { # A part's wall time is that in which any of its checks ran. Parts overlap, and some get only the CPU that others leave
  if [ "$(wc -l < "$results/times")" -gt 20 ]; then
    printf '\n%-50s %8s %8s\n' '=== the slowest checks' 'wall s' 'CPU s'
    awk -F '\t' '{ printf "%f\t%-50s %8.0f %8.0f\n", $3 - $2, $5, $3 - $2, $4 }' "$results/times" | sort -rn | sed -n '1,20s/^[^\t]*\t//p'
  fi
  printf '\n%-50s %8s %8s\n' '=== parts' 'wall s' 'CPU s'
  sort -t $'\t' -k 2,2n "$results/times" | awk -F '\t' -v seconds=$SECONDS '
    !($1 in cpu) { parts[++count] = $1 }
    $3 > end[$1] { wall[$1] += $3 - ($2 > end[$1] ? $2 : end[$1]); end[$1] = $3 }
    { cpu[$1] += $4; total += $4 }
    END {
      for (i = 1; i <= count; ++i) printf "%-50s %8.0f %8.0f\n", parts[i], wall[parts[i]], cpu[parts[i]]
      printf "%-50s %8.0f %8.0f\n", "the whole run", seconds, total
    }'
}

run_and_report() { # COMMAND...: which runs checks. Fails if any did
  local name failed
  { trap '' INT; "$@"; true; } & # in the background, or the shell would handle signals only afterwards
  trap 'interrupted $!' INT TERM HUP
  wait $! || check "the run came to its end" false
  sed -n 's/^FAILED //p' "$results/all" | while read -r name; do # again, for those who see only the end of the output
    printf '\n=== failed: %s\n' "$name"
    grep -m 1 -B 15 '^--- failed with' "$results/${name//\//_}.log" # a cluster test's own words, before its daemons' logs
    tail -n 60 "$results/${name//\//_}.log"
  done
  report_times
  echo
  sed -n 's/^skipped/&:/p' "$results/all"
  sed -n 's/^FAILED/failed:/p' "$results/all"
  failed=$(grep -c ^FAILED "$results/all")
  echo "$(grep -c ^passed "$results/all") passed, $failed failed, $(grep -c ^skipped "$results/all") skipped"
  [ "$failed" -eq 0 ]
}
