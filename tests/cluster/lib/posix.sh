# shellcheck shell=bash
# Runs tests/posix, several times side by side: the runs disturb each other as programs do. Source it after lib.sh.
#
# POSIX_FILTER=PATTERN runs only the tests that match (as --gtest_filter has it). POSIX_SECONDS=N: how long each run may take (800).
chmod 755 "$ROOT"
# The user may not be allowed to reach the build.
program=$ROOT/dfs_posix_tests
cp "$DFS_BUILD/tests/dfs_posix_tests" "$program"
chmod 755 "$program"
pids=() titles=()
if [ "$PROFILE" = container ] && [ -z "${POSIX_FILTER:-}" ]; then
  skip_part "a mount in a container cannot see its callers' groups, capabilities and process ids"
  POSIX_FILTER=-$(printf %s: Acl.TakesTheSetGroupBitFromWhoIsNotInTheGroup Chmod.IsTheOwnersAndLosesTheSetgidBitOfAForeignGroup \
    Chown.OfAUserGoesToHisOwnGroupsAlone SetGroupBit.ThatNobodyExecutesStaysWhenAMemberOfTheGroupWrites \
    Write.ByAMemberOfTheGroupLeavesSetgidThatNobodyExecutes Rights.OfSupplementaryGroupsCountBeyondThe32nd \
    Capabilities.{EachAllowsWhatItIsFor,WhoHasFsetidKeepsSetIdBitsWhenHeWrites,TheRootOfAUserNamespaceIsRootOverItsIds} \
    Locks.{GetlkTellsWhoIsInTheWay,AWriterIsNotStarvedByReaders})
fi

posix() { # TITLE UID DIRECTORY [OTHER]: that user owns the directory; what it says stands in ROOT/TITLE.log
  local title=$1 who=$2 as=() code=0
  mkdir "$3"
  chown "$who:$who" "$3"
  [ "$who" -eq 0 ] || as=(setpriv "--reuid=$who" "--regid=$who" --clear-groups --)
  (cd "$3" && DFS_POSIX_DIR=$3 DFS_POSIX_OTHER=${4:-} timeout "${POSIX_SECONDS:-800}" "${as[@]}" "$program" --gtest_brief=1 \
    ${POSIX_FILTER:+--gtest_filter="$POSIX_FILTER"}) > "$ROOT/$title.log" 2>&1 || code=$?
  [ -z "$(ls -A "$3")" ] || { echo "left: $(ls -A "$3" | head -3)" >> "$ROOT/$title.log"; code=1; }
  return $code
}
begin() {
  posix "$@" &
  pids+=($!)
  titles+=("$1")
}
all_pass() { # waits for the runs that have begun
  local i title bad=()
  for i in "${!pids[@]}"; do
    wait "${pids[i]}" || bad+=("${titles[i]}")
    say "${titles[i]}: $(grep -E '^\[  (PASSED|SKIPPED)' "$ROOT/${titles[i]}.log" | tr -s '\n ' ' ')"
  done
  for title in "${bad[@]}"; do
    echo "failed: $title"
    grep -m 100 -vE 'Skipped|needs root|does not promise' "$ROOT/$title.log"
    grep '^\[  FAILED' "$ROOT/$title.log" | tail -n 30 || true
  done
  [ ${#bad[@]} -eq 0 ] || fail "${#bad[@]} runs of the tests of POSIX"
}
