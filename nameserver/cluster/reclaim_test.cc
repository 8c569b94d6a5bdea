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

TEST(Reclaim, AnOrphanIsNamedOnlyWhenTwoRoundsSawIt) {
  TestCluster t;
  t.enroll(1);
  BlockId block(ChainId(1), 5);
  t.daemons[1].blocks = {block.value, BlockId(ChainId(1), 6).value};
  t.state.lost = {block};
  t.run(kNodesSettleMs + 2000);
  EXPECT_TRUE(t.state.orphansDeleted.empty());
  t.run(600'000);
  EXPECT_EQ(t.state.orphansDeleted, std::vector<uint64_t>{block.value});
}

}  // namespace
}  // namespace dfs
