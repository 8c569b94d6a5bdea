# shellcheck shell=bash
# `tests/run.sh one NAME`: finds the test of that name, and builds only what it needs. PRESET chooses another build.

one_script() { # SCRIPT PROFILE [ARGUMENT]
  local preset=${PRESET:-release}
  # shellcheck disable=SC2046
  [ -n "${DFS_BUILD:-}" ] || built "$preset" $(targets_of_scripts "$1") || return
  cluster_job "$@" | part='cluster scripts' DFS_BUILD=$(realpath "${DFS_BUILD:-build/$preset}") side_by_side
}

one_program() { # TARGET [FILTER]
  local preset=${PRESET:-asan}
  [[ $1 != dfs_sim_* ]] || preset=${PRESET:-release}
  built "$preset" "$1" || return
  part=tests check "$1${2:+ $2}" "$(program_path "$preset" "$1")" "--gtest_filter=${2:-*}"
}

one_gtest() { # FILTER PROFILE SOURCE...
  local source script target targets preset=${PRESET:-asan} others=()
  for source in "${@:3}"; do [[ $source == tests/posix/* ]] || others+=(-e "/$source"); done
  if [[ " ${*:3}" == *" tests/posix/"* ]]; then
    for script in 80-posix{-on-a-local-disk,,-other-callers}; do POSIX_FILTER=$1 one_script "$script" "$2"; done
  fi
  [ ${#others[@]} -gt 0 ] || return 0
  prerequisite "configure $preset" cmake --preset "$preset" --log-level=WARNING || return
  targets=$(grep -rlF "${others[@]}" "build/$preset/test-sources") || check "a test program is built from ${*:3}" false
  for target in $targets; do one_program "${target##*/}" "$1"; done
}

one_seed() { DFS_SIM_SEED=$1 one_program dfs_sim_test 'Simulator.*UnderFaults'; }
one_fuzzer() { built fuzz && part=fuzzers check "fuzz $1" fuzz_target "$1" 60; }
one_man() { built release dfs-csi dfs_programs man && man_pages build/release; }

gtest_sources() { # SUITE.TEST, with * and ?
  local pattern=${1//\*/\\w*}
  pattern=${pattern//\?/\\w}
  grep -rlE --include='*_test.cc' --exclude-dir='build*' "^TEST(_F)?\(${pattern/./, }\)" -- *
}

find_script() { # NAME: with or without its folder, which a dash may follow, and whatever its number
  local name=${1#[0-9][0-9]-} folder='*' form script
  [[ $name != *[*?]* ]] || return
  [[ $name != */* ]] || folder=${name%/*}
  for form in "$1" "[0-9][0-9]-$name" "$name/$name" "${name/-//}" "$folder/?([0-9][0-9]-)${name#*/}"; do
    for script in $(cluster_scripts); do
      # shellcheck disable=SC2053
      [[ $script != $form ]] || { echo "$script"; return; }
    done
  done
  return 1
}

# shellcheck disable=SC2034
find_one() { # NAME PROFILE: sets `action`, or fails
  local name=${1#*tests/cluster/} filter script found
  name=${name%.sh}
  [[ $name =~ ^[[:alnum:]_./*?-]+$ ]] || return
  case $name in
    sources | docs | releases | table | affected | rules | runner | rebuild | version) action=(static_checks "$name"); return ;;
    lint) action=(linters); return ;;
    man) action=(one_man); return ;;
    dfs_*_test) action=(one_program "$name"); return ;;
    fuzz-*) action=(one_fuzzer "${name#fuzz-}"); return ;;
  esac
  script=$(find_script "$name") && { action=(one_script "$script" "$2"); return; }
  if [[ $name == seed-+([0-9]) ]]; then
    action=(one_seed "${name#seed-}")
  elif grep -qxF "    $name," tests/cluster/coherence.py; then
    action=(one_script 20-two-mounts "$2" "$name")
  else
    for filter in "$name" "$name.*" "*.$name"; do
      mapfile -t found < <(gtest_sources "$filter")
      [ ${#found[@]} -eq 0 ] || { action=(one_gtest "$filter" "$2" "${found[@]}"); return; }
    done
    return 1
  fi
}
