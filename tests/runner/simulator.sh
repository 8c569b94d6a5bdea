# shellcheck shell=bash
# Runs the simulator: its scripted histories, and seeds of each kind. The functions named *_jobs print lines for side_by_side.
seed_kinds=(Promises Group Pages Replays Placement Suspensions Changes Cold{Data,Group,Pages,Replays,Steps})

simulator_command() { # PRESET PROGRAM
  # Large pages that are never given back make it a sixth faster: it fills and drops much memory.
  echo "MALLOC_CONF=thp:always,dirty_decay_ms:-1,oversize_threshold:0 timeout 2400 build/$1/tests/$2 --gtest_brief=1"
}

history_jobs() { # PRESET PROGRAM PIECES [FILTER]
  local piece subject=${2#dfs_sim_} filter='-Simulator.*UnderFaults'
  [ "$1" != asan ] || filter='-Simulator.*' # whole seeds by name: the release build runs them ten times as fast
  subject=${subject%test}
  for ((piece = 0; piece < $3; ++piece)); do
    printf '%s simulator, %shistories %s\tGTEST_TOTAL_SHARDS=%s GTEST_SHARD_INDEX=%s %s --gtest_filter=%q\n' \
      "$1" "${subject/_/ }" $((piece + 1)) "$3" "$piece" "$(simulator_command "$1" "$2")" "${4:-$filter}"
  done
}

seed_jobs() { # PRESET PROGRAM SEEDS KIND...: from seed 1, in pieces
  local kind seeds first each=$(($3 < 75 ? $3 : 75))
  for kind in "${@:4}"; do
    seeds=$3
    [[ $kind != Cold* && $kind != Placement ]] || seeds=$((($3 + 3) / 4))
    for ((first = 1; first <= seeds; first += each)); do
      printf '%s simulator, %s seeds from %s\tDFS_SIM_FIRST=%s DFS_SIM_SEEDS=%s %s --gtest_filter=Simulator.%s*\n' \
        "$1" "${kind,}" "$first" "$first" $((first + each > seeds ? seeds - first + 1 : each)) "$(simulator_command "$1" "$2")" "$kind"
    done
  done
}

simulator_built() { part='build simulator' prerequisite "build $1 simulator" build "$@"; } # PRESET PROGRAM

slow_histories() { grep -v '^#' tests/runner/slow_histories.txt; }
without_slow_histories() { { echo '-Simulator.*UnderFaults'; slow_histories; } | paste -sd :; } # a filter for history_jobs

check_slow_histories() {
  local name
  for name in $(slow_histories); do
    gtest_sources "$name" > /dev/null || { echo "slow_histories.txt: no test is named $name"; return 1; }
  done
}

run_histories_and_seeds() { # PRESET SEEDS [FILTER]
  simulator_built "$1" dfs_sim_test || return
  {
    seed_jobs "$1" dfs_sim_test "$2" "${seed_kinds[@]}"
    history_jobs "$1" dfs_sim_test 16 "${3:-}" # each piece must end within its time limit on a slow machine, perhaps at idle priority
  } | part=simulator side_by_side
}

run_cold_histories_under_asan() { # The short ones, in which stores encode, repair, rebuild and delete fragments amid faults
  local filter
  filter=$(printf 'StripeHistories.%s*:' Z1 Z2 Z4 Z5Damage Z6ALost Z7 Z8AScrub Z8Lost Z9Overwritten Z9AnOutdated)
  simulator_built asan dfs_sim_cold_test || return
  history_jobs asan dfs_sim_cold_test 2 "$filter" | part=simulator side_by_side
}
