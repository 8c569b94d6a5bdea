// Method: the only member of a chain recovers a real store, in virtual time.

#include "storaged/replica/outage_recovery.h"

#include "tests/support/storaged/older_store.h"

namespace dfs::store_test {
namespace {

struct LoneMember {
  LoneMember(Env& of, BlockStore& blocks) : env(of), store(blocks) {}

  void beginServing(ChainId chain) {
    constexpr ChainMember kSelf{NodeId(1), MemberState::SERVING, 1};
    View view;
    view.cluster = Uuid{1, 2};
    view.version = 1;
    view.nodes[kSelf.node].incarnation = 1;
    view.chains[chain] = {chain, 2, 1, {kSelf}};
    keeper.registered(kSelf.node, view.cluster, 1);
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

TEST(OutageRecovery, B4ATornBlockIsAcceptedAndCommittedBeforeItsChainServes) {
  // No other member could be resynced from a block that stays uncommitted.
  OlderStore w;
  w.addIntent(OlderStore::kWrite, std::string(kUnitBytes, 'b'));
  w.crashWith(std::string(512, 'b'));
  ASSERT_TRUE(w.isDoubtful());
  LoneMember member(w.process->env, *w.store);
  member.beginServing(kBlock.chain());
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
