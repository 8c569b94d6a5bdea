#!/bin/bash
# tests/run.sh selects by its tables, counts skips and times, finds single tests and resumes a release. It runs here in a tree of stubs, which
# record their calls.
set -euo pipefail
unset DFS_BUILD DFS_PROFILE PRESET
tests=$(realpath "$(dirname "$0")/..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/tree/tests"
cd "$work/tree"
cp -r "$tests"/{run.sh,runner} tests
python=$(PATH=/usr/bin:$PATH command -v python3)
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
install -D -t packaging "$tests/../packaging/check-toolchain.sh"
stub "$work/bin/cmake" 'if [ "$1" = --version ]; then echo "cmake version ${CMAKE:-4.4.0}"; else [ ! -e "$work/broken" ]; fi'
stub "$work/bin/g++" 'echo 12.2.0'
stub "$work/bin/g++-16" 'echo "${GCC-16.1.0}"'
for path in "$work"/bin/{python3,chrt} packaging/install-deps.sh tests/{on-debian,lint,runner/{runner,rebuild,version}_test}.sh \
  tests/cluster/{10-both,heavy,new,rare}.sh build/{asan,release}/tests/dfs_sim_{,cold_}test build/{asan,asan-gcc,release}/dfs_a_test \
  build/{asan,tsan}/common/dfs_common_test build/tsan/tests/dfs_fuse_tests_test; do
  stub "$path"
done
stub tests/cluster/http/guide.sh '# runs README.md'
stub tests/cluster/http/http.sh
stub tests/cluster/long/46-upgrade-from-the-last-release.sh
stub tests/cluster/long/slow.sh
stub build/fuzz/tests/fuzz/dfs_fuzz 'echo DONE'
stub tests/sim/broken_rules.sh 'echo Y1'
stub tests/cluster/absent.sh 'echo "SKIPPED: no fio"; exit 77'
stub tests/cluster/partly.sh 'echo "SKIPPED: no vim"; echo "[  SKIPPED ] 2 tests."'
stub tests/cluster/flaky.sh '[ ! -e "$work/fail" ]'
stub "$work/bin/sleeper" 'trap "touch $work/hung-up" HUP; rm "$work/hang"; sleep 600'
# It exits as soon as its child is stopped or gone: the kernel sends SIGHUP to a process group that is orphaned with a stopped member.
stub tests/cluster/long/20-package.sh 'echo "suites ${DFS_SUITES:-all}" >> "$work/calls"; [ -e "$work/hang" ] || exit 0
  cleanup() { while read -r _ _ state _ < /proc/$!/stat && [[ $state != [TZ] ]]; do :; done; touch "$work/cleaned"; }
  trap cleanup EXIT; timeout 600 sleeper & wait'
touch tests/cluster/{lib.sh,coherence.py} README.md
mkdir build/{asan,asan-gcc,release}/test-sources
echo "$PWD/a_test.cc" | tee build/{asan,asan-gcc,release}/test-sources/dfs_a_test > /dev/null
echo 'TEST_F(Suite, Claim) {' > a_test.cc
echo Suite.Claim > tests/runner/slow_histories.txt
printf '%s\n' '10-both ci - default,single sync' 'heavy workloads - default -' 'rare full 90 default -' 'long/* long - default -' \
  '* ci - default -' > tests/cluster/tiers.txt

echo "without the toolchain, nothing is installed"
GCC='' run 1
said '^DFS needs GCC 16 (as g++ or g++-16), '
not_called install-deps python3
CMAKE=3.31.6 run 1
said '^DFS needs CMake 4.4, '
said install-toolchain.sh
not_called install-deps python3
CMAKE=4.10.0 GCC=17.1.0 run 0 one table

echo "tiers, profiles and skips"
run 0
called '10-both.sh default' 'new.sh default' lint 'dfs_sim_test .*Simulator.ColdSteps' 'dfs_sim_test .*=-Simulator.*:Suite.Claim$' dfs_common_test
not_called '10-both.sh single' '10-both.sh sync' rare heavy slow dfs_sim_cold_test 'cmake .*asan.* dfs_tests'
said '^--- passed: release dfs_a_test'
[ "$(grep -om1 '^dfs_a_test\|^unshare' "$work/calls")" = dfs_a_test ] || fail "the unit tests do not come first"
said ' 0 failed, 4 skipped$'
said '^skipped: absent: no fio'
run 0 full
called '10-both.sh default' '10-both.sh single' new rare lint 'dfs_sim_test .*=-Simulator.\*UnderFaults$' 'dfs_sim_cold_test .*StripeHistories'
not_called '10-both.sh sync' heavy slow 'dfs_sim_test .*Suite.Claim'
said '^--- passed: release dfs_a_test'
said '^--- passed: asan dfs_a_test'
[[ $(. tests/runner/cluster.sh; cluster_jobs ci,full usual) == rare* ]] || fail "the longest script does not start first"
run 0 sync
called '10-both.sh sync'
not_called new '10-both.sh default'
run 1 cluster nothing
run 0 quick
not_called install-deps unshare

echo "the times of parts"
stub tests/cluster/timed-busy.sh 'until read -r -a stat < /proc/$$/stat && ((stat[13] + stat[14] >= 100)); do :; done' # a second of CPU
stub tests/cluster/timed-idle.sh 'sleep 2'
run 0 cluster timed
said '^--- passed: timed-busy ([0-9]* s, 1 s of CPU)'
said '^--- passed: timed-idle ([0-9]* s, 0 s of CPU)'
awk '/^cluster scripts / { wall = $3; cpu = $4 } /^the whole run / { whole = $4 } END { exit !(2 <= wall && wall <= whole + 1 && cpu == 1) }' \
  "$work/out" || fail "the sums are wrong"
rm tests/cluster/timed-*.sh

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

echo "nightly and its parts"
run 0 nightly
called 'install-deps.sh --long' '10-both.sh sync' heavy slow 'suites all' dfs_sim_test 'dfs_fuzz --target' 'broken_rules.sh Y1' \
  'on-debian.sh trixie short' dfs_fuse_tests_test
said '^--- passed: asan-gcc dfs_a_test'
run 0 nightly rules
called 'install-deps.sh --tests' 'broken_rules.sh Y1'
not_called unshare dfs_ on-debian
run 2 nightly nothing
grep -qF "part: [$(sed -n 's/.*; it has //p' "$work/out")]" "$tests/../.github/workflows/nightly.yml" || fail "the workflow has other parts"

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
said '^the whole run '
called 'install-deps.sh --long' 'suites bookworm'
run 1 release
called 20-package '10-both.sh single' rare dfs_a_test dfs_sim_test
not_called slow '10-both.sh sync' heavy dfs_fuzz 'broken_rules.sh Y1' on-debian 'cmake .*\(tsan\|asan-gcc\)'
said '^--- passed.*: long/46-upgrade'
rm "$work/fail"
run 0 release
called flaky absent partly cmake
not_called 20-package 10-both guide dfs_a_test dfs_sim_test
echo >> README.md
run 0 release
called guide
not_called 10-both http.sh

echo "an edit repeats what it can affect"
echo >> tests/cluster/10-both.sh
run 0 release
called '10-both.sh default' '10-both.sh single' lint
not_called rare 20-package dfs_sim_test
echo >> tests/sim/model.cc
run 0 release
called dfs_sim_test lint
not_called 10-both dfs_a_test
echo '# http/helper.py' >> tests/cluster/rare.sh
run 0 release
echo >> tests/cluster/http/helper.py
run 0 release
called guide http.sh rare lint
not_called 10-both dfs_sim_test
mkdir tests/bench tests/sim/world
echo >> tests/bench/run.sh
run 0 release
called lint
not_called 10-both http.sh dfs_sim_test
for shared in a_test.cc tests/cluster/lib.sh tests/cluster/top.py tests/sim/world/disk.cc; do
  echo >> $shared
  run 0 release
  called 10-both dfs_a_test dfs_sim_test 20-package
done
run 0 release --restart
called 10-both

echo "a script that runs alone"
for name in 79-before 80-posix 81-after; do
  stub "tests/cluster/$name.sh" 'mkdir "$work/busy" && sleep 1 && rmdir "$work/busy"'
  sed -i "1i $name ci - - watched" tests/cluster/tiers.txt
done
run 0 watched
called 79-before 80-posix 81-after

echo "changed"
stub "$work/bin/python3" "[[ \$1 != */affected.py ]] || exec $python \"\$@\""
mkdir -p one two tests/sim/{classes,cold,seeds,trees} tests/cluster/lib build/dev/test-sources
for name in one two; do
  touch $name/{code.cc,code_test.cc}
  echo "$PWD/$name/code_test.cc" > build/dev/test-sources/dfs_${name}_test
  stub build/dev/$name/dfs_${name}_test
done
for name in classes cold seeds trees; do
  touch tests/sim/$name/some_test.cc
  stub build/dev/tests/dfs_sim_${name}_test
done
stub tests/cluster/rare.sh '# . lib/outer.sh'
echo '# rare.py' > tests/cluster/lib/outer.sh
echo 'import inner' > tests/cluster/rare.py
touch tests/cluster/lib/inner.py
printf '%s\n' 'one | two | cold | Cold[DS]* | new' 'two | | | |' 'tests/sim tests/sim/world | | * | |' '* | * | * | * | ci version' \
  > tests/runner/affected.txt
echo /build > .gitignore
export GIT_CONFIG_GLOBAL=/dev/null
commit() { git add -A && git -c user.name=test -c user.email=test@example.org commit -qm test; }
edited() { # PATH: and nothing else
  git checkout -q . && git clean -qf
  echo >> "$1"
  run 0 changed
}
git init -q -b main && commit
run 1 changed # nothing to compare with
edited one/code.cc
called dfs_one_test dfs_two_test 'dfs_sim_cold_test .*=-Simulator' 'dfs_sim_cold_test .*ColdSteps' 'dfs_sim_seeds_test .*ColdData' new.sh \
  'lint.sh one/code.cc$' 'cmake --build --preset dev .*dfs_programs'
not_called 10-both 'dfs_sim_seeds_test .*Promises' version_test 'cmake .*release'
edited two/new_file.cc
called dfs_two_test 'lint.sh two/new_file.cc$'
not_called dfs_one_test dfs_sim unshare
edited one/code_test.cc
called dfs_one_test
not_called dfs_two_test dfs_sim unshare
edited tests/sim/cold/some_test.cc
called dfs_sim_cold_test
not_called dfs_sim_seeds_test dfs_one_test
edited tests/cluster/lib/inner.py
called rare.sh
not_called new.sh dfs_
edited README.md
called guide.sh 'python3 tests/check-docs.py'
not_called http.sh dfs_ lint
edited tests/cluster/long/slow.sh
said '^skipped: long/slow: '
edited one/CMakeLists.txt
called 'dfs_sim_seeds_test .*Promises' version_test
edited unknown.txt
called dfs_one_test dfs_two_test 'dfs_sim_seeds_test .*Promises' '10-both.sh default' new.sh version_test
not_called rare
edited two/code.cc && commit
echo >> tests/cluster/heavy.sh && commit
run 0 changed
called heavy.sh
not_called dfs_two_test
run 0 changed HEAD~2
called heavy.sh dfs_two_test
run 2 changed no-such-commit
mv build/dev/test-sources/dfs_two_test "$work"
run 1 changed HEAD~2
said 'failed: a test program is built from two/'
touch "$work/broken"
run 1 changed
not_called heavy.sh
rm "$work/broken"

echo "a source folder without a row"
run 0 one affected
mkdir one/inner
touch one/inner/code.h
run 1 one affected
said 'one/inner has no row'
rm -r one/inner
sed -i 's/| new$/| gone/' tests/runner/affected.txt
run 1 one affected
said 'names gone'

echo "a subject without a script in CI"
sed -i '1i http/* full - default -' tests/cluster/tiers.txt
run 1 one table
sed -i 1d tests/cluster/tiers.txt

echo "a slow history that does not exist"
echo Suite.Gone >> tests/runner/slow_histories.txt
run 1 one table
said 'no test is named Suite.Gone'
sed -i '$d' tests/runner/slow_histories.txt

echo "a row without a script"
run 0 one table
rm tests/cluster/heavy.sh
run 1 one table
