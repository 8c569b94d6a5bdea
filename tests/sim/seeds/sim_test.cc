// Runs of the simulator, for 30 seeds of each kind unless the environment says otherwise (seeds.h).

#include "tests/sim/run.h"
#include "tests/sim/seeds.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

TEST(Simulator, PromisesHoldUnderFaults) {
  runSeeds(runSeed);
}

TEST(Simulator, ColdDataHoldsUnderFaults) {
  runSeeds(runColdSeed);
}

TEST(Simulator, ColdGroupHoldsUnderFaults) {
  runSeeds(runColdGroupSeed);
}

TEST(Simulator, ColdPagesHoldUnderFaults) {
  runSeeds(runColdPageRaces);
}

TEST(Simulator, ColdReplaysHoldUnderFaults) {
  runSeeds(runColdReplayRaces);
}

TEST(Simulator, SeedsEncodeBlocks) {
  quietLog();
  EXPECT_GE(runColdSeed(1).encodings + runColdSeed(2).encodings, 40U);
  for (auto* run : {runColdGroupSeed, runColdPageRaces, runColdReplayRaces})
    EXPECT_GE(run(1, 0).encodings + run(2, 0).encodings, 10U);
}

TEST(Simulator, PlacementHoldsUnderFaults) {
  runSeeds(runPlacementSeed);
}

TEST(Simulator, GroupHoldsUnderFaults) {
  runSeeds(runGroupSeed);
}

TEST(Simulator, PagesHoldUnderFaults) {
  runSeeds(runPageRaces);
}

TEST(Simulator, PagesAcrossLeadersHoldUnderFaults) {
  runSeeds(runPageFailovers);
}

TEST(Simulator, ReplaysHoldUnderFaults) {
  runSeeds(runReplayRaces);
}

TEST(Simulator, SeedsListAhead) {
  quietLog();
  for (auto* run : {runSeed, runGroupSeed}) {
    uint64_t listedAhead = 0;
    for (uint64_t seed = 1; seed <= 30 && listedAhead < 5; ++seed)
      listedAhead += run(seed, 0).listedAhead;
    EXPECT_GE(listedAhead, 5U);
  }
}

TEST(Simulator, SeedsChangePoliciesAndConvertFiles) {
  quietLog();
  for (auto* run : {runSeed, runGroupSeed, runPageRaces}) {
    uint64_t changes = 0, bytes = 0;
    for (uint64_t seed = 11; seed <= 55 && (changes < 3 || bytes == 0); seed += 11) {
      auto result = run(seed, 0);
      changes += result.policyChanges;
      bytes += result.convertedBytes;
    }
    EXPECT_GE(changes, 3U);
    EXPECT_GT(bytes, 0U);
  }
}

TEST(Simulator, SameSeedSameTrace) {
  quietLog();
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    auto first = runSeed(seed);
    auto second = runSeed(seed);
    EXPECT_EQ(first.trace, second.trace) << "seed " << seed;
    for (size_t i = 0; i < first.lines.size() && i < second.lines.size(); ++i) {
      if (first.lines[i] == second.lines[i]) continue;
      ADD_FAILURE() << "seed " << seed << " first differs here:\n  " << first.lines[i] << "\n  "
                    << second.lines[i];
      break;
    }
  }
}

}  // namespace
}  // namespace dfs
