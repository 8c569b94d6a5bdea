#!/bin/bash
# Builds DFS and tests it: sudo ./tests/run.sh
#
#   tests/run.sh                 what CI runs: linters, unit tests, the simulator and the core scripts on real clusters
#   tests/run.sh changed [BASE]  what the edits since commit BASE can affect, in a fast build; by default those not yet committed
#   tests/run.sh full            also all unit tests under ASan+UBSan, slow histories, more seeds, tier full and the other profiles
#   tests/run.sh quick           sources, unit tests and a few seeds; needs no root and installs nothing
#   tests/run.sh unit            the unit tests alone, under ASan+UBSan
#   tests/run.sh one NAME [P]    one cluster script (under profile P), coherence check, Suite.Test, test program, seed-N or fuzz-TARGET
#   tests/run.sh release         full, the package and the upgrade from the last release; resumes a stopped run, unless with --restart
#   tests/run.sh nightly [PART]  what no release waits for: profiles, simulator, rules, sanitizers, fuzz, debian-13 and long
#   tests/run.sh workloads       what full leaves out: compilers, databases, fio, archivers, mirrors under faults
#   tests/run.sh cluster [N]     real processes and mounts only, workloads included (those whose name contains N)
#   tests/run.sh secure [N]      the same, only under the default profile: a secure group of three name servers
#   tests/run.sh single [N]      those that tiers.txt lists for an open cluster with one name server
#   tests/run.sh sync [N]        those that it lists with every change at the servers before its call returns
#   tests/run.sh watched [N]     those that it lists while another mount looks at everything
#   tests/run.sh container [N]   those that it lists with mounts that are served from another PID namespace
#   tests/run.sh simulator       the simulator under ASan+UBSan, and with 1000 seeds of each kind
#   tests/run.sh threads         the worker pool, the network threads and a mount's threads under ThreadSanitizer
#   tests/run.sh long [N]        what takes too long for each run: tests/cluster/long
#   tests/run.sh fuzz [S]        the parsers of outside input under libFuzzer, all at once for S seconds (600)
#
# SEEDS=N: how many seeds of each kind the simulator runs (8; full: 40). docs/testing.md has the details.
# Ends with "N passed, N failed, N skipped"; non-zero if any failed.
set -uo pipefail
export LC_ALL=C.UTF-8

what=${1:-all}
cd "$(dirname "$0")/.." || exit 1
. tests/runner/changed.sh
. tests/runner/checks.sh
. tests/runner/cluster.sh
. tests/runner/one.sh
. tests/runner/record.sh
. tests/runner/simulator.sh

build() { # PRESET TARGET...
  local preset=$1 log=build/$1.log options=()
  shift
  [[ " $* " != *" dfs-csi "* ]] || options=(-DDFS_CSI=ON)
  mkdir -p build
  cmake --preset "$preset" "${options[@]}" > "$log" 2>&1 || { tail -20 "$log"; return 1; }
  cmake --build --preset "$preset" ${1:+--target "$@"} > "$log" 2>&1 || {
    grep -E 'error|FAILED' -A3 "$log" | head -60
    return 1
  }
  ! grep -A3 'warning:' "$log" # the release build is the quickstart's too, so it has no -Werror
}

built() { part="build $1" prerequisite "build $1" build "$@"; }

program_path() { find "build/$1" -type f -name "$2" -perm -u+x -print0 | xargs -0r ls -t | head -n 1; } # PRESET TARGET: the newest

unit_programs() { # PRESET: the names of all test programs but the simulator's
  find "build/$1/test-sources" -type f ! -name 'dfs_sim_*' -printf '%f\n' | sort
}

unit_jobs() { # PRESET PROGRAM...: lines for side_by_side
  local name piece pieces label seeds=${UNIT_SEEDS:+DFS_SIM_SEEDS=$UNIT_SEEDS }
  for name in "${@:2}"; do
    pieces=1
    [ "$name" != dfs_block_test ] || pieces=4 # as a whole it takes most of the time limit under sanitizers
    for ((piece = 0; piece < pieces; ++piece)); do
      label=$name
      ((pieces == 1)) || label+=" $((piece + 1))"
      printf '%s %s\t%sGTEST_TOTAL_SHARDS=%s GTEST_SHARD_INDEX=%s timeout 600 %s --gtest_brief=1\n' \
        "$1" "$label" "$seeds" $pieces $piece "$(program_path "$1" "$name")"
    done
  done
}

unit_tests() { # PRESET
  # shellcheck disable=SC2046
  unit_jobs "$1" $(unit_programs "$1") | part='unit tests' side_by_side
}

fuzzer=build/fuzz/tests/fuzz/dfs_fuzz
fuzz_target() { # NAME SECONDS: its totals, or what it has found
  local log=build/fuzz/$1.log corpus=build/fuzz/corpus/$1
  mkdir -p build/fuzz/findings
  "$fuzzer" "--target=$1" "--seeds=$corpus" "-max_total_time=$2" -len_control=20 -timeout=20 -malloc_limit_mb=128 \
    "-artifact_prefix=build/fuzz/findings/$1-" "$corpus" > "$log" 2>&1 || { grep -v '^#[0-9]' "$log" | tail -80; return 1; }
  grep DONE "$log"
}

fuzz_targets() { # SECONDS
  local name
  built fuzz || return
  for name in $("$fuzzer"); do
    printf 'fuzz %s\tfuzz_target %s %s\n' "$name" "$name" "$1"
  done > build/fuzz.tests
  part=fuzzers side_by_side 64 < build/fuzz.tests
}

# What the clusters of the tests are made of, and what is run on them.
cluster_parts=(dfs_programs dfs-csi man dfs_posix_tests dfs_posix_differential dfs_test_drive)

check_tables() { check_table && check_slow_histories; }

static_checks() { # NAME...: these need no build
  local name part='sources and tooling'
  for name; do
    case $name in
      affected) check affected python3 tests/runner/affected.py --check ;;
      sources | docs | releases) check "$name" python3 "tests/check-$name.py" ;;
      table) check table check_tables ;;
      rules) check rules tests/sim/broken_rules.sh --check ;;
      *) check "$name" timeout 600 "tests/runner/${name}_test.sh" ;;
    esac
  done
}

run_unit() { built asan dfs_tests && unit_tests asan; }

run_quick() {
  run_unit
  run_histories_and_seeds release "${SEEDS:-30}"
}

run_simulator() {
  run_histories_and_seeds asan 4
  run_histories_and_seeds release "${SEEDS:-1000}"
}

run_threads() {
  built tsan dfs_common_test dfs_fuse_tests_test || return
  part='unit tests' check "tsan dfs_common_test" timeout 600 build/tsan/common/dfs_common_test --gtest_brief=1 --gtest_repeat=10 \
    '--gtest_filter=*BulkTransfers.*:WorkerPool*'
  part='unit tests' check "tsan dfs_fuse_tests_test" timeout 600 build/tsan/tests/dfs_fuse_tests_test --gtest_brief=1 \
    --gtest_repeat=10 '--gtest_filter=MountThreads.*'
}

run_clusters() { built release "${cluster_parts[@]}" && cluster_tests "$@"; }

beside() { # FUNCTION COMMAND...: FUNCTION only computes, in the time that COMMAND leaves. Fails if FUNCTION does
  (
    chrt --idle --pid 0 "$BASHPID"
    "$1"
  ) &
  local computing=$!
  "${@:2}"
  wait $computing
}

clusters_beside() { # FUNCTION TIERS PROFILES. Real clusters mostly wait
  beside "$1" cluster_tests "${@:2}" || check "the simulator and the linters came to their end" false
}

linters() { part=linters check "linters on new files" tests/lint.sh "$@"; } # [FILE...]
man_pages() { part='sources and tooling' check "man pages" python3 tests/check-man.py "$1"; } # BUILD

compute_for_ci() {
  linters &
  run_histories_and_seeds release "${SEEDS:-8}" "$(without_slow_histories)"
  wait
}

compute_for_full() {
  linters &
  run_cold_histories_under_asan
  run_histories_and_seeds release "${SEEDS:-40}"
  wait
}

build_with_unit_tests() { built release "${cluster_parts[@]}" dfs_tests; }

# The next two use real timers, so they do not run at idle priority.
quick_checks_for_ci() { # A second build of everything would take a quarter of the run, so only common/ gets sanitizers
  static_checks runner rebuild version
  built asan dfs_common_test && unit_jobs asan dfs_common_test | part='unit tests' side_by_side
}

quick_checks_for_full() {
  static_checks runner rebuild version
  run_unit
}

run_tiers() { # ci|full TIERS PROFILES
  beside build_with_unit_tests "quick_checks_for_$1" || return
  unit_tests release
  man_pages build/release
  clusters_beside "compute_for_$1" "${@:2}"
}

run_ci() { UNIT_SEEDS=2 COHERENCE_ROUNDS=${COHERENCE_ROUNDS:-300} run_tiers ci ci first; }
run_full() { run_tiers full ci,full usual; }

run_release() { # [--restart]
  local sources docs script
  sources=$(fingerprint ! -name '*.md') docs=$(fingerprint -name '*.md')
  open_record "$1"
  built release "${cluster_parts[@]}" || return
  # These come first, because CI never runs them: they are the likeliest to fail, and a fix starts the run over.
  for script in long/20-package long/46-upgrade-from-the-last-release; do
    cluster_job $script default
  done | DFS_SUITES=bookworm run_cluster_jobs release "$(nproc)"
  run_full
  prerequisite "no file has changed during the run" test "$(fingerprint ! -name '*.md')" = "$sources" || rm "$passed_before"
  prerequisite "no document has changed during the run" test "$(fingerprint -name '*.md')" = "$docs"
}

broken_rules() {
  local rule
  for rule in $(tests/sim/broken_rules.sh --list); do
    printf 'broken rule %s\ttests/sim/broken_rules.sh %s\n' "$rule" "$rule"
  done | part='broken rules' side_by_side
}

# .github/workflows/nightly.yml runs each part as a job, which GitHub ends after six hours.
nightly_parts='profiles|simulator|rules|sanitizers|fuzz|debian-13|long'

run_nightly() { # PART...
  local name
  for name; do
    case $name in
      profiles) COHERENCE_ROUNDS=1000 run_clusters ci,full,workloads every ;;
      simulator) run_simulator ;;
      rules) broken_rules ;;
      sanitizers)
        run_threads
        built asan-gcc dfs_tests && unit_tests asan-gcc # These check the code that GCC makes of coroutines.
        ;;
      fuzz) fuzz_targets 600 ;;
      debian-13) part='Debian 13' check "Debian 13" tests/on-debian.sh trixie short ;;
      long) run_clusters long every ;;
    esac
  done
}

usage() { # [MESSAGE]
  if [ $# -gt 0 ]; then echo "tests/run.sh: $1"; else sed -n '2,/^# Ends/s/^# \?//p' tests/run.sh; fi >&2
  exit 2
}

case $what in
  all) action=(run_ci) ;;
  changed)
    [ $# -le 2 ] || usage
    git rev-parse --quiet --verify "${2:-HEAD}^{commit}" > /dev/null || usage "${2:-HEAD} is no commit of this clone"
    action=(run_changed "${2:-}")
    ;;
  full | quick | unit | simulator | threads) action=("run_$what") ;;
  cluster) action=(run_clusters "ci,full,workloads" usual "${2:-}") ;;
  workloads | long) action=(run_clusters "$what" usual "${2:-}") ;;
  secure | single | sync | watched | container) action=(run_clusters "ci,full,workloads" "${what/secure/default}" "${2:-}") ;;
  fuzz)
    [[ ${2:-600} =~ ^[1-9][0-9]*$ ]] || usage "fuzz takes a number of seconds"
    action=(fuzz_targets "${2:-600}")
    ;;
  release)
    [[ ${2:-} == ?(--restart) ]] || usage "the only option of release is --restart"
    [ "$(id -u)" -eq 0 ] || usage "release mounts file systems: run it with sudo"
    action=(run_release "${2:-}")
    ;;
  nightly)
    [[ ${2:-} =~ ^($nightly_parts)?$ ]] || usage "nightly has no part $2; it has ${nightly_parts//|/, }"
    [ "$(id -u)" -eq 0 ] || usage "nightly mounts file systems: run it with sudo"
    read -ra action <<< "run_nightly ${2:-${nightly_parts//|/ }}"
    ;;
  one)
    [[ $# == [23] ]] || usage
    profile=${3:-${DFS_PROFILE:-default}}
    [[ $profile =~ ^($known_profiles)$ ]] || usage "there is no profile $profile; there are ${known_profiles//|/, }"
    if ! find_one "$2" "$profile"; then
      similar=$(cluster_scripts | grep -F -- "$2" | xargs)
      usage "no test is named '$2'${similar:+ (similar: $similar)}; docs/testing.md lists the kinds of names"
    fi
    ;;
  *) usage ;;
esac

main() {
  local wanted=--tests
  [[ $what != release && " ${action[*]} " != *" long"[\ /]* ]] || wanted=--long
  if [ "$(id -u)" -eq 0 ] && [ "$what" != quick ]; then part=packages check "packages" packaging/install-deps.sh $wanted; fi
  [ "$what" = one ] || static_checks sources docs releases table affected rules
  "${action[@]}"
}
packaging/check-toolchain.sh || exit
run_and_report main
