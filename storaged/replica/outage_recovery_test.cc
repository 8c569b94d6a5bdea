// Method: the only member of a chain recovers a real store, in virtual time.

#include "storaged/replica/outage_recovery.h"

#include "tests/support/storaged/older_store.h"

namespace dfs::store_test {
namespace {

struct LoneMember {
  LoneMember(Env& of, BlockStore& blocks) : env(of), store(blocks) {}

  void join(ChainId chain, MemberState state) {
    const ChainMember self{NodeId(1), state, 1};
    View view;
    view.cluster = Uuid{1, 2};
    view.version = 1;
    view.format = kNameStoreFormat;
    view.nodes[self.node].incarnation = 1;
    view.chains[chain] = {chain, 2, 1, {self}};
    keeper.registered(self.node, view.cluster, 1);
    keeper.install(kj::mv(view));
  }

  Env& env;
  BlockStore& store;
  ViewKeeper keeper{env};
  UpdateLocks locks{store};
  Peers peers{env, keeper};
  ReplicaClient client{env, keeper, peers, store};
  UnitRepair units{keeper, store, client};
  BadBlocks bad{env, keeper, store, locks, units};
  ReplicaParts parts{env, keeper, store, locks, bad, client};
  ReplicaRepair repair{parts, units};
  OutageRecovery recovery{parts, repair};
};

TEST(OutageRecovery, AnInterruptedWriteIsCommittedBeforeItsChainServes) {
  const BlockId ofOtherChain(ChainId(6), 1);
  World w(1);
  for (auto block : {kBlock, ofOtherChain}) ASSERT_EQ(w.apply(block, 1, 0, "text"), Errno::OK);
  w.kill();
  w.open();
  LoneMember member(w.process->env, *w.store);
  member.join(kBlock.chain(), MemberState::SERVING);
  ASSERT_FALSE(member.keeper.serves(kBlock.chain()));
  auto timeout = w.sim.time.timer.afterDelay(10 * kj::SECONDS);
  member.keeper.changed().exclusiveJoin(kj::mv(timeout)).wait(w.sim.scope);
  EXPECT_TRUE(member.keeper.serves(kBlock.chain()));
  EXPECT_EQ(w.store->uncertain(), std::vector{ofOtherChain});
  EXPECT_EQ(w.all(kBlock), "text");
}

TEST(OutageRecovery, C5AChosenMemberMakesItsBlocksDurableBeforeItAsksToServe) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    World w(seed);
    ASSERT_EQ(w.apply(kBlock, 1, 0, "unsynced"), Errno::OK);
    {
      LoneMember member(w.process->env, *w.store);
      member.join(kBlock.chain(), MemberState::SYNCING);
      ASSERT_TRUE(member.keeper.synced().empty());
      auto timeout = w.sim.time.timer.afterDelay(10 * kj::SECONDS);
      member.keeper.changed().exclusiveJoin(kj::mv(timeout)).wait(w.sim.scope);
      ASSERT_TRUE(member.keeper.synced().contains(kBlock.chain()));
    }
    w.powerCut();
    w.open();
    EXPECT_EQ(w.all(kBlock), "unsynced") << seed;
    EXPECT_TRUE(w.store->uncertain().empty()) << seed;
  }
}

TEST(OutageRecovery, B4ATornBlockOfFormat3IsAcceptedAndCommittedBeforeItsChainServes) {
  // No other member could be resynced from a block that stays uncommitted.
  OlderStore w;
  w.addIntent(OlderStore::kWrite, std::string(kUnitBytes, 'b'));
  w.crashWith(std::string(512, 'b'));
  ASSERT_TRUE(w.isDoubtful());
  LoneMember member(w.process->env, *w.store);
  member.join(kBlock.chain(), MemberState::SERVING);
  ASSERT_FALSE(member.keeper.serves(kBlock.chain()));
  auto timeout = w.sim.time.timer.afterDelay(10 * kj::SECONDS);
  member.keeper.changed().exclusiveJoin(kj::mv(timeout)).wait(w.sim.scope);
  ASSERT_TRUE(member.keeper.serves(kBlock.chain()));
  EXPECT_FALSE(w.isDoubtful());
  w.sim.pass(1000);
  EXPECT_TRUE(w.store->find(kBlock).orDefault(StoredBlock()).committed);
  EXPECT_EQ(*w.read(kBlock, 511, 2), "ba");
}

}  // namespace
}  // namespace dfs::store_test
