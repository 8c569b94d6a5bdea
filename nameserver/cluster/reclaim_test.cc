// Which blocks are deleted, and when.

#include "tests/support/nameserver/test_cluster.h"

namespace dfs {
namespace {

using namespace cluster_test;

TEST(Reclaim, FreedBlocksGoAfterTheGraceWhereverTheyMayBeServed) {
  TestCluster t(2);
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  BlockId block(ChainId(1), 5);
  t.daemons[1].blocks = t.daemons[2].blocks = {block.value};
  t.state.freed = {block};
  t.state.trimsLeft = 3;
  t.cluster->pauseReclaim(true);
  t.run(kReclaimGraceMs + 3000);
  EXPECT_EQ(t.state.freed.size(), 1u);
  EXPECT_EQ(t.state.trimsLeft, 3u);
  t.cluster->pauseReclaim(false);
  t.run(kReclaimGraceMs - 1000);
  EXPECT_EQ(t.state.trimsLeft, 0u);
  EXPECT_EQ(t.daemons[1].blocks.size(), 1u);
  t.run(3000);
  EXPECT_TRUE(t.state.freed.empty());
  EXPECT_TRUE(t.daemons[1].blocks.empty());
  EXPECT_TRUE(t.daemons[2].blocks.empty());
}

TEST(Reclaim, AStoreThatIsAwayKeepsNoSpaceOnTheOthers) {
  TestCluster t(2);
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  t.daemons[2].running = false;
  t.run(kNodeSilentMs + 1000);
  BlockId block(ChainId(1), 5);
  t.daemons[1].blocks = t.daemons[2].blocks = {block.value};
  t.state.freed = {block};
  t.run(kReclaimGraceMs + 3000);
  EXPECT_TRUE(t.state.freed.empty());
  EXPECT_TRUE(t.daemons[1].blocks.empty());
  EXPECT_FALSE(t.daemons[2].blocks.empty());  // it loses that when it is brought up
}

void freeMany(TestCluster& t, ChainId chain, size_t count) {
  for (size_t i = 1; i <= count; ++i) t.state.freed.emplace_hint(t.state.freed.end(), chain, i);
}

TEST(Reclaim, ALargeBacklogGoesAfterOneGracePeriodAndIsReadTwice) {
  constexpr size_t kBacklog = 70'000;
  TestCluster t;
  t.enroll(1);
  t.run(1000);
  freeMany(t, ChainId(1), kBacklog);
  std::map<uint64_t, size_t> readAt;  // virtual time passes only when the loop is free
  size_t counted = 0;
  t.state.onFreedRead = [&]() {
    readAt[t.world.time.nowNs()] += t.state.freedRead - std::exchange(counted, t.state.freedRead);
  };
  t.run(kReclaimGraceMs - 1000);
  EXPECT_EQ(t.state.freed.size(), kBacklog);
  t.run(4000);
  EXPECT_EQ(t.state.freed.size(), 0u);
  EXPECT_LT(t.state.freedRead, 3 * kBacklog);
  size_t longestStep = 0;
  for (auto [ns, count] : readAt) longestStep = std::max(longestStep, count);
  EXPECT_LE(longestStep, 2 * kBlocksPerReclaimMax);
}

TEST(Reclaim, TheBacklogOfAChainThatIsDownIsNotRead) {
  TestCluster t;
  t.enroll(1);
  t.run(1000);
  t.daemons[1].running = false;
  t.run(kNodeSilentMs + 1000);
  freeMany(t, ChainId(1), 10'000);
  t.run(20'000);
  EXPECT_LT(t.state.freedRead, 100u);
  t.restart(1);
  t.run(kReclaimGraceMs + 4000);
  EXPECT_EQ(t.state.freed.size(), 0u);
}

TEST(Reclaim, EachBlockHasItsOwnGraceAndNoWrongClockKeepsOne) {
  TestCluster t;
  t.enroll(1);
  t.run(1000);
  auto release = [&t](uint64_t sequence, uint64_t stampMs) {
    BlockId block(ChainId(1), sequence);
    t.state.freed.insert(block);
    t.state.freedMs[block] = stampMs;
    return block;
  };
  release(5, 1000);
  t.run(6000);
  auto later = release(4, UINT64_MAX / 2);
  t.run(6000);
  EXPECT_EQ(t.state.freed, std::set{later});
  t.run(20'000);
  EXPECT_TRUE(t.state.freed.empty());
  release(3, 2000);  // the clock was set right
  t.run(kReclaimGraceMs - 1000);
  EXPECT_EQ(t.state.freed.size(), 1u);
  t.run(3000);
  EXPECT_TRUE(t.state.freed.empty());
}

TEST(Reclaim, LowSpaceEndsTheGraceOfALargeBacklog) {
  TestCluster t;
  t.enroll(1);
  t.run(1000);
  freeMany(t, ChainId(1), 70'000);
  t.run(2000);
  t.daemons[1].freeMib = 15;
  t.run(2000);
  EXPECT_EQ(t.state.freed.size(), 0u);
}

TEST(Reclaim, WhatIsKeptFromBeforeALeapGoesOnlyByAPersonsWord) {
  TestCluster t;
  t.enroll(1);
  BlockId named(ChainId(1), 5), orphan(ChainId(1), 6), kept(ChainId(9999), 1);
  t.state.lost = {orphan};
  t.state.old = {kept};
  t.daemons[1].blocks = {named.value, kept.value};
  t.cluster->discard({named, orphan, kept}, false).wait(t.world.scope);
  EXPECT_EQ(t.state.orphansDeleted, std::vector<uint64_t>{orphan.value});
  EXPECT_EQ(t.daemons[1].blocks.size(), 2u);
  t.cluster->discard({named, kept}, true).wait(t.world.scope);
  EXPECT_EQ(t.daemons[1].blocks, std::set<uint64_t>{named.value});
}

TEST(Reclaim, WhatAnEndedSessionNeverNamedGoesOnceItIsFenced) {
  TestCluster t(2);
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  auto id = [](uint64_t sequence) { return BlockId(ChainId(1), sequence); };
  t.daemons[1].blocks = t.daemons[2].blocks = {id(4).value, id(5).value, id(7).value, id(9).value};
  t.state.unnamed = {id(4), id(7), id(9)};
  t.daemons[1].inventoryBlocksMax = t.daemons[2].inventoryBlocksMax = 1;
  t.daemons[2].settles = false;
  t.state.now.version += 1;
  t.state.ended = t.state.unfenced = {SessionId(8)};
  t.run(5000);
  EXPECT_TRUE(t.state.forgotten.empty());
  t.daemons[2].settles = true;
  t.run(3000);
  EXPECT_EQ(t.state.orphansDeleted, std::vector<uint64_t>{id(7).value});
  EXPECT_EQ(t.state.forgotten, std::vector<uint64_t>{8});
  t.run(60'000);
  EXPECT_EQ(t.state.forgotten.size(), 1u);  // its name is kept, so that it never begins again
}

}  // namespace
}  // namespace dfs
