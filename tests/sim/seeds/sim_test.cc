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

TEST(Simulator, ATrimCountsThePaddingOfFragments) {
  quietLog();
  for (const auto& failure : runColdSeed(92).failures) ADD_FAILURE() << failure;
}

TEST(Simulator, AWantedStripeWithOnlyALostMemberIsReplaced) {
  quietLog();
  for (const auto& failure : runColdSeed(153).failures) ADD_FAILURE() << failure;
}

TEST(Simulator, ColdRulesWaitForAClientThatIsCutOffTwiceInARow) {
  quietLog();
  for (const auto& failure : runColdSeed(232).failures) ADD_FAILURE() << failure;
}

TEST(Simulator, SeedsEncodeBlocks) {
  quietLog();
  EXPECT_GE(runColdSeed(1).encodings + runColdSeed(2).encodings, 40U);
  for (auto* run : {runColdGroupSeed, runColdPageRaces, runColdReplayRaces})
    EXPECT_GE(run(1, 0).encodings + run(2, 0).encodings, 10U);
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

TEST(Simulator, AnAppendAtAStaleEndExposesNoPadding) {
  quietLog();
  for (auto& failure : runPageRaces(38, 0).failures) ADD_FAILURE() << failure;
}

TEST(Simulator, SeedsThatHaveFailedHoldNow) {
  // 15: a store lost its power, was brought up, and the other was killed: fsync answered IO.
  // 138: a block accepted after a crash was uncommitted for ever. 289: a holder killed amid another's fsync.
  // 258: zeros where a file had grown past a READ under way. 268: growth not told amid the first write after an open.
  // 212: fallocate was refused for lack of space while no store had been heard of. 217: a read under way at its session's end got zeros
  // for what was lost. 823: what one client had written to a removed file was gone for another that had it open.
  // 1197: fdatasync answered IO where its file had been given back meanwhile, with everything synced. 1392: after a power cut chains
  // waited for what an older disk had, which was not let in while they waited. 5, 139: the workload went on before the name server
  // had heard that a full disk had room again. 193: units of a reported loss counted as rot.
  quietLog();
  for (uint64_t seed : {5, 15, 138, 139, 193, 212, 217, 258, 268, 289, 823, 1197, 1392}) {
    auto result = runSeed(seed);
    for (auto& failure : result.failures) ADD_FAILURE() << failure << "\n  seed " << seed;
  }
}

TEST(Simulator, ANewLeaderSaysNoEnospcBeforeItHasHeardAllVoters) {
  quietLog();
  // 3838: it takes over just after a partition, while its dial to the third voter is still timing out.
  for (uint64_t seed : {7376, 3838}) {
    for (auto& failure : runGroupSeed(seed, 0).failures) ADD_FAILURE() << failure;
  }
}

TEST(Simulator, SeedsOfCancelledSyncsAndSmallCopies) {
  // 2748, 3205: a store aborted when a sync's only caller had gone. 4868, 5140: the kernel model copied by a size that Linux would not
  // have used. 8495: a read that began before a later write may find what a power cut has torn.
  quietLog();
  for (uint64_t seed : {2748, 3205, 4868, 5140, 8495}) {
    for (auto& failure : runSeed(seed).failures) ADD_FAILURE() << failure << "\n  seed " << seed;
  }
}

TEST(Simulator, AStoreThatGoesDownFullCountsAsFullUntilItReturns) {
  quietLog();
  for (auto& failure : runSeed(445).failures) ADD_FAILURE() << failure;
}

TEST(Simulator, AReportedLossIncludesWritesSinceThePowerCut) {
  quietLog();
  for (auto& failure : runSeed(2473, 0).failures) ADD_FAILURE() << failure;
}

TEST(Simulator, AReplayedFileKeepsItsModeThoughItsFirstNameIsTaken) {
  quietLog();
  for (auto& failure : runReplayRaces(369, 0).failures) ADD_FAILURE() << failure;
}

TEST(Simulator, BlocksLeaveAStoreThatALateChangeOfClassTookFromTheirChain) {
  quietLog();
  for (auto& failure : runGroupSeed(474, 0).failures) ADD_FAILURE() << failure;
}

TEST(Simulator, ARenameReportsDataThatAPowerCutTook) {
  quietLog();
  for (auto& failure : runSeed(1399, 0).failures) ADD_FAILURE() << failure;
}

TEST(Simulator, UnnamedFilesAreDeletedDuringTheFinalCheck) {
  quietLog();
  for (auto& failure : runSeed(1872, 0).failures) ADD_FAILURE() << failure;
}

TEST(Simulator, AStatReturnsLongAfterAFailover) {
  quietLog();
  for (auto& failure : runPageFailovers(2229, 0).failures) ADD_FAILURE() << failure;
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
