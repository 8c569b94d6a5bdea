// The table of a mirror's states, and its lag.

#include "tools/mirror/states.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

constexpr MirrorState kSealedStates[] = {MirrorState::EMPTY, MirrorState::COPY,
                                         MirrorState::INCOMPLETE, MirrorState::DEMOTED};

std::vector<SourceKind> sourcesSeenIn(MirrorState state) {
  std::vector kinds{SourceKind::UNREACHED, SourceKind::WRITABLE, SourceKind::DEMOTED,
                    SourceKind::EMPTY, SourceKind::MIRROR};
  if (state == MirrorState::DEMOTED)
    kinds.insert(kinds.end(), {SourceKind::CONTAINED, SourceKind::UNRELATED});
  return kinds;
}

TEST(MirrorStates, E11EachSituationHasARowAndEachRefusalAReason) {
  for (auto state : kSealedStates) {
    for (auto request :
         {MirrorRequest::ADD, MirrorRequest::SYNC, MirrorRequest::DEMOTE, MirrorRequest::PROMOTE,
          MirrorRequest::PROMOTE_PLANNED, MirrorRequest::REMOVE}) {
      for (auto source : sourcesSeenIn(state)) {
        auto step = transitionOf(state, request, source);
        EXPECT_NE(step.action, MirrorAction::ASK_SOURCE);
        EXPECT_EQ(step.action == MirrorAction::REFUSE, step.exitCode != 0 && step.remark);
      }
    }
  }
}

TEST(MirrorStates, E11EachStateHasAWayOutWithTheSourceAndWithoutIt) {
  for (auto state : kSealedStates) {
    EXPECT_EQ(transitionOf(state, MirrorRequest::REMOVE).next, MirrorState::ORDINARY);
    EXPECT_EQ(transitionOf(state, MirrorRequest::SYNC, SourceKind::WRITABLE).next,
              MirrorState::COPY);
  }
}

TEST(MirrorStates, E11APlannedPromotionHasAllOfASealedSource) {
  for (auto state : kSealedStates) {
    for (auto source : sourcesSeenIn(state)) {
      auto step = transitionOf(state, MirrorRequest::PROMOTE_PLANNED, source);
      if (step.action == MirrorAction::REFUSE || source == SourceKind::CONTAINED) continue;
      EXPECT_EQ(source, SourceKind::DEMOTED);
      EXPECT_EQ(step.action, MirrorAction::UPDATE_AND_UNSEAL);
    }
  }
}

TEST(MirrorLag, DataThatAWrongClockHasDatedAheadIsNotFresh) {
  constexpr int64_t kNow = 1'800'000'000, kMonth = 30 * 86'400;
  auto at = [](int64_t sec) { return Time{kNow + sec, 0}; };
  MirrorInfo mirror{.everySec = 60, .since = at(-1000), .dataTime = at(2)};
  EXPECT_EQ(mirror.lagSec(at(0)), 0U) << "name servers differ a little";
  mirror.dataTime = at(kMonth);
  EXPECT_EQ(mirror.lagSec(at(0)), 1000U);
  EXPECT_TRUE(mirror.isBehind(at(0)));
  mirror.since = at(kMonth);
  EXPECT_TRUE(mirror.isBehind(at(0)));
  BackupJob job{.overdueSec = 100, .since = at(-1000), .succeededAt = at(kMonth)};
  EXPECT_TRUE(job.isOverdue(at(0)));
}

}  // namespace
}  // namespace dfs
