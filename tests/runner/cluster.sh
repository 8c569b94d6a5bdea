# shellcheck shell=bash
# Selects and runs the scripts of tests/cluster, as tests/cluster/tiers.txt says.
known_profiles='default|single|sync|watched|container'

cluster_scripts() { grep -n -m 1 -H '' tests/cluster/{,*/}*.sh | sed -n 's,^tests/cluster/\(.*\)\.sh:1:#!.*,\1,p'; } # no libraries
scripts_matching() { cluster_scripts | sed 's,.*,tests/cluster/&.sh,' | xargs grep -l -- "$1" | sed 's,^tests/cluster/,,; s,\.sh$,,'; } # REGEX
table_rows() { grep -v '^#\|^$' tests/cluster/tiers.txt; }

targets_of_scripts() { # SCRIPT...: what must be built for them
  local script
  for script; do
    echo dfs_programs
    grep -ow 'dfs-csi\|dfs_posix_[a-z]*\|man' "tests/cluster/$script.sh"
    [[ $script != 80-posix* ]] || echo dfs_posix_tests
    [[ $script != power/* ]] || echo dfs_test_drive
    [[ $script != long/* ]] || printf '%s\n' dfs-csi man
  done | sort -u
}

check_table() {
  local pattern tier seconds usual further folder core list="(-|($known_profiles)(,($known_profiles))*)"
  while read -r pattern tier seconds usual further; do
    compgen -G "tests/cluster/$pattern.sh" > /dev/null || { echo "tiers.txt: no script matches $pattern"; return 1; }
    [[ "$tier $seconds $usual $further" =~ ^(ci|full|workloads|long|helper)\ (-|[0-9]+)\ $list\ $list$ ]] ||
      { echo "tiers.txt: $pattern has an unknown tier or profile, or a column too few"; return 1; }
  done < <(table_rows)
  core=$(cluster_jobs ci first)
  for folder in $(cluster_scripts | sed -n 's,/.*,,p' | sort -u | grep -vx long); do
    grep -q "^$folder/" <<< "$core" || { echo "tiers.txt: no script of $folder has tier ci"; return 1; }
  done
}

cluster_job() { # SCRIPT PROFILE [ARGUMENT]: a line for side_by_side
  local name="$1 ($2)" seconds=900
  [[ $1 != long/* ]] || seconds=7200 # the first run of the package test builds for nearly an hour
  # Each with mounts of its own: else a namespace that one test makes would keep another's file system mounted.
  printf '%s\tDFS_PROFILE=%s timeout -k 30 %s unshare --mount tests/cluster/%q.sh %s\n' "${name% (default)}" "$2" $seconds "$1" "${3:-}"
}

cluster_jobs() { # TIERS first|usual|every|PROFILE [PART-OF-NAME]: the longest first, so that none runs alone at the end
  local script pattern tier seconds usual further profile rows
  if [ "$2" = every ]; then # one profile after another: several runs of the heaviest script side by side would exceed its time limit
    for profile in ${known_profiles//|/ }; do cluster_jobs "$1" "$profile" "${3:-}"; done
    return
  fi
  rows=$(table_rows)
  for script in $(cluster_scripts); do
    while read -r pattern tier seconds usual further; do
      # shellcheck disable=SC2053
      [[ $script != $pattern ]] || break
    done <<< "$rows"
    [[ ,$1, == *,$tier,* && tests/cluster/$script.sh == *"${3:-}"* ]] || continue
    case $2 in
      first) usual=${usual%%,*} further= ;;
      usual) further= ;;
    esac
    for profile in ${usual//[,-]/ } ${further//[,-]/ }; do
      case $2 in first | usual | "$profile") printf '%s\t' "$seconds"; cluster_job "$script" "$profile" ;; esac
    done
  done | sort -srn | cut -f 2-
}

run_cluster_jobs() { # PRESET [JOBS]. stdin: from cluster_jobs. They mostly wait, so more run than there are cores
  local alone='^80-posix[a-z-]* \((sync|watched)\)$' # with changes sent one by one, their runs need two cores to end within their limit
  part='cluster scripts' DFS_BUILD=$PWD/build/$1 side_by_side "${2:-$(($(nproc) + 2))}" "$alone"
}

cluster_tests() { # as cluster_jobs
  local jobs=
  [ "$1" != long ] || jobs=$(nproc)
  cluster_jobs "$@" | run_cluster_jobs release "$jobs"
}
