# shellcheck shell=bash
# What the tests of storage policies share. Source it after lib.sh and lib/quota.sh.

policy() { "$DFS" policy "$@" > /dev/null; }
policy_of() { fields '.replicas, .class' policy show "$1"; }
misplaced_files() { fields .files policy apply "$1"; }
placed() { # FILE...: the different ways in which their blocks are stored, like "hdd,hdd ssd,ssd"
  local file
  sync "$@"
  for file; do "$DFS" where "$file" --json; done | jq -r '.blocks[] | [.copies[].class] | join(",")' | sort -u | paste -sd ' '
}
small_files() { # DIRECTORY COUNT: with long names, so that a few hundred fill a pipe
  mkdir -p "$1"
  python3 -c 'import os, sys
for i in range(int(sys.argv[2])):
    with open(f"{sys.argv[1]}/{i:0240}", "wb") as f:
        f.write(os.urandom(3000))' "$@"
}
begin_apply() { # ARGUMENT...: converts some small_files, then blocks until descriptor 9 is read. Sets $applying
  rm -f "$ROOT/verbose"
  mkfifo "$ROOT/verbose"
  "$DFS" policy apply "$@" --yes --verbose > "$ROOT/applied" 2> "$ROOT/verbose" &
  # shellcheck disable=SC2034
  applying=$!
  exec 9< "$ROOT/verbose"
  local line=
  until [[ $line = converted* ]]; do read -r -t 60 -u 9 line || fail "nothing is converted: $line"; done
}
