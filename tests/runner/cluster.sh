# shellcheck shell=bash
# Selects and runs the scripts of tests/cluster, as tests/cluster/tiers.txt says.
known_profiles='default|single|sync|watched|container'

cluster_scripts() { grep -n -m 1 -H '' tests/cluster/{,*/}*.sh | sed -n 's,^tests/cluster/\(.*\)\.sh:1:#!.*,\1,p'; } # no libraries
scripts_that_read_docs() { cluster_scripts | sed 's,.*,tests/cluster/&.sh,' | xargs grep -l '\.md\b' | sed 's,^tests/cluster/,,; s,\.sh$,,'; }
table_rows() { grep -v '^#\|^$' tests/cluster/tiers.txt; }

check_table() {
  local pattern tier usual further list="(-|($known_profiles)(,($known_profiles))*)"
  while read -r pattern tier usual further; do
    compgen -G "tests/cluster/$pattern.sh" > /dev/null || { echo "tiers.txt: no script matches $pattern"; return 1; }
    [[ "$tier $usual $further" =~ ^(ci|workloads|long|helper)\ $list\ $list$ ]] ||
      { echo "tiers.txt: $pattern has an unknown tier or profile"; return 1; }
  done < <(table_rows)
}

cluster_job() { # SCRIPT PROFILE [ARGUMENT]: a line for side_by_side
  local name="$1 ($2)" seconds=900
  [[ $1 != long/* ]] || seconds=7200 # the first run of the package test builds for nearly an hour
  # Each with mounts of its own: else a namespace that one test makes would keep another's file system mounted.
  printf '%s\tDFS_PROFILE=%s timeout -k 30 %s unshare --mount tests/cluster/%q.sh %s\n' "${name% (default)}" "$2" $seconds "$1" "${3:-}"
}

cluster_jobs() { # TIERS usual|every|PROFILE [PART-OF-NAME]
  local script pattern tier usual further profile rows
  if [ "$2" = every ]; then # one profile after another: four runs of the heaviest script side by side would exceed its time limit
    for profile in ${known_profiles//|/ }; do cluster_jobs "$1" "$profile" "${3:-}"; done
    return
  fi
  rows=$(table_rows)
  for script in $(cluster_scripts); do
    while read -r pattern tier usual further; do
      # shellcheck disable=SC2053
      [[ $script != $pattern ]] || break
    done <<< "$rows"
    [[ ,$1, == *,$tier,* && tests/cluster/$script.sh == *"${3:-}"* ]] || continue
    [ "$2" != usual ] || further=
    for profile in ${usual//[,-]/ } ${further//[,-]/ }; do
      case $2 in usual | "$profile") cluster_job "$script" "$profile" ;; esac
    done
  done
}

cluster_tests() { # as cluster_jobs. They mostly wait, so more run than there are cores
  local jobs=$(($(nproc) + 2))
  local alone='^80-posix \((sync|watched)\)$' # with changes sent one by one, its four runs need two cores to end within their limit
  [ "$1" != long ] || jobs=$(nproc)
  cluster_jobs "$@" | DFS_BUILD=$PWD/build/release side_by_side "$jobs" "$alone"
}
