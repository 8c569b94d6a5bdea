#!/bin/bash
# tests/run.sh selects by the table, counts skips, finds single tests and resumes a release. It runs here in a tree of stubs, which
# record their calls.
set -euo pipefail
unset DFS_BUILD DFS_PROFILE PRESET
tests=$(realpath "$(dirname "$0")/..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/tree/tests"
cd "$work/tree"
cp -r "$tests"/{run.sh,runner} tests
export PATH=$work/bin:$PATH SEEDS=1 work

fail() { cat "$work/out"; echo "FAILED in line ${BASH_LINENO[-2]}: $*"; exit 1; }
stub() { # PATH [COMMANDS]: a test double, because only the runner is under test here
  printf '#!/bin/bash\necho "${0##*/}" ${DFS_PROFILE:-} "$@" >> "$work/calls"\n%s\n' "${2:-}" | install -D /dev/stdin "$1"
}
run() { # CODE ARGUMENT...
  local code=0
  : > "$work/calls"
  tests/run.sh "${@:2}" &> "$work/out" || code=$?
  [ "$code" = "$1" ] || fail "exit code $code"
}
said() { grep -q -- "$1" "$work/out" || fail "no '$1'"; }
called() { for call; do grep -q -- "^$call" "$work/calls" || fail "no '$call' in: $(cat "$work/calls")"; done; }
not_called() { for call; do ! grep -- "^$call" "$work/calls" || fail "that was not to run"; done; }

stub "$work/bin/id" 'echo 0'
stub "$work/bin/unshare" 'exec "${@:2}"'
stub "$work/bin/cmake" '[ ! -e "$work/broken" ]'
for path in "$work"/bin/{python3,chrt} packaging/install-deps.sh tests/{lint,runner/{runner,rebuild,version}_test}.sh \
  tests/cluster/{10-both,heavy,new}.sh build/{asan,release}/tests/dfs_sim_test build/asan/dfs_a_test build/tsan/common/dfs_common_test; do
  stub "$path"
done
stub tests/cluster/http/guide.sh '# runs README.md'
stub tests/cluster/http/http.sh
stub tests/on-debian.sh '# tests/run.sh one heavy'
stub build/fuzz/tests/fuzz/dfs_fuzz 'echo DONE'
stub tests/sim/broken_rules.sh 'echo Y1'
stub tests/cluster/absent.sh 'echo "SKIPPED: no fio"; exit 77'
stub tests/cluster/partly.sh 'echo "SKIPPED: no vim"; echo "[  SKIPPED ] 2 tests."'
stub tests/cluster/flaky.sh '[ ! -e "$work/fail" ]'
stub "$work/bin/sleeper" 'trap "touch $work/hung-up" HUP; rm "$work/hang"; sleep 600'
# It exits as soon as its child is stopped or gone: the kernel sends SIGHUP to a process group that is orphaned with a stopped member.
stub tests/cluster/long/slow.sh '[ -e "$work/hang" ] || exit 0
  cleanup() { while read -r _ _ state _ < /proc/$!/stat && [[ $state != [TZ] ]]; do :; done; touch "$work/cleaned"; }
  trap cleanup EXIT; timeout 600 sleeper & wait'
touch tests/cluster/{lib.sh,coherence.py} README.md
mkdir build/asan/test-sources
echo "$PWD/a_test.cc" > build/asan/test-sources/dfs_a_test
echo 'TEST_F(Suite, Claim) {' > a_test.cc
printf '%s\n' '10-both ci default,single sync' 'heavy workloads default -' 'long/* long default -' '* ci default -' > tests/cluster/tiers.txt

echo "tiers, profiles and skips"
run 0
called '10-both.sh default' '10-both.sh single' 'new.sh default'
not_called '10-both.sh sync' heavy slow
[ "$(grep -om1 '^dfs_a_test\|^unshare' "$work/calls")" = dfs_a_test ] || fail "the unit tests do not come first"
said '^[0-9]* s  '
said ' 0 failed, 4 skipped$'
said '^skipped: absent: no fio'
run 0 sync
called '10-both.sh sync'
not_called new '10-both.sh default'
run 1 cluster nothing
run 0 quick
not_called install-deps unshare

echo "one test"
run 0 one both watched
called '10-both.sh watched' 'cmake .*--target dfs_programs$'
not_called new '10-both.sh default'
for name in guide http/guide http-guide 76-http-guide tests/cluster/http/guide.sh; do
  run 0 one "$name"
  called guide.sh
done
for name in Suite Claim 'Suite.Cl*'; do
  run 0 one "$name"
  called 'cmake .*--target dfs_a_test$' "dfs_a_test --gtest_filter=.*$name"
done
run 2 one Suite.Missing
run 2 one both loud

echo "a release does not test the programs of an earlier build"
touch "$work/broken"
run 1 release
not_called unshare dfs_a_test
rm "$work/broken"

echo "a release resumes with what failed, was skipped, was interrupted or had not begun"
touch "$work"/{fail,hang}
tests/run.sh release &> "$work/out" &
while [ -e "$work/hang" ] && kill -0 $!; do sleep 0.1; done
kill $!
! wait $! || fail "an interrupted run has passed"
[ -e "$work/cleaned" ] || fail "a test outlives the run"
[ ! -e "$work/hung-up" ] || fail "a test got SIGHUP, which can kill its cleanup"
called dfs_a_test 'on-debian.sh trixie short'
run 1 release
called slow '10-both.sh sync' heavy dfs_sim_test 'dfs_fuzz --target' 'broken_rules.sh Y1'
not_called on-debian
rm "$work/fail"
run 0 release
called flaky absent partly cmake
not_called slow 10-both guide dfs_a_test dfs_sim_test
echo >> README.md
run 0 release
called guide
not_called 10-both http.sh

echo "an edit repeats what it can affect"
echo >> tests/cluster/10-both.sh
run 0 release
called '10-both.sh default' '10-both.sh sync' lint
not_called heavy on-debian dfs_sim_test
echo >> tests/cluster/heavy.sh
run 0 release
called heavy on-debian
echo >> tests/sim/model.cc
run 0 release
called dfs_sim_test 'broken_rules.sh Y1' lint
not_called 10-both dfs_a_test
mkdir tests/sim/world
for shared in a_test.cc tests/cluster/lib.sh tests/sim/world/disk.cc; do
  echo >> $shared
  run 0 release
  called 10-both dfs_a_test dfs_sim_test on-debian
done
run 0 release --restart
called 10-both

echo "a script that runs alone"
for name in 79-before 80-posix 81-after; do
  stub "tests/cluster/$name.sh" 'mkdir "$work/busy" && sleep 1 && rmdir "$work/busy"'
  sed -i "1i $name ci - watched" tests/cluster/tiers.txt
done
run 0 watched
called 79-before 80-posix 81-after

echo "a row without a script"
rm tests/cluster/heavy.sh
run 1 one table
