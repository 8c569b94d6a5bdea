// Method: CallOrder with a view that the test installs, in virtual time.

#include "storaged/cold/call_order.h"

#include "tests/sim/world/world.h"

#include <gtest/gtest.h>

namespace dfs::cold_test {
namespace {

class CallOrderTest : public testing::Test {
 protected:
  using Entry = kj::Promise<Outcome<kj::Own<FifoLock::Hold>>>;

  CallOrderTest() {
    view.cluster = Uuid{7, 9};
    view.format = kNameStoreFormat;
    keeper.registered(NodeId(3), view.cluster, 1);
    setEpoch(10);
  }
  ~CallOrderTest() noexcept override {}

  void setEpoch(uint64_t epoch) {
    for (ChainId id : {ChainId(1), ChainId(2)}) view.chains[id] = {id, epoch, 1, {}};
    ++view.version;
    keeper.install(view);
  }
  Entry enter(uint64_t epoch, uint64_t sequence, uint64_t chain = 1) {
    return order.enter(keeper.ownContext(epoch), ChainId(chain), sequence);
  }
  Errno call(uint64_t epoch, uint64_t sequence, uint64_t chain = 1) {
    return world.wait(enter(epoch, sequence, chain)).err();
  }

  SimWorld world{1};
  kj::Own<SimProcess> process = world.machine("member").process("/data");
  View view;
  ViewKeeper keeper{process->env};
  CallOrder order{keeper};
};

TEST_F(CallOrderTest, Z2RepeatedAndOvertakenCallsAreRefused) {
  EXPECT_EQ(call(10, 5), Errno::OK);
  EXPECT_EQ(call(10, 5), Errno::STALE);
  EXPECT_EQ(call(10, 3), Errno::STALE);
  EXPECT_EQ(call(10, 4), Errno::STALE);
  EXPECT_EQ(call(10, 9), Errno::OK);
  EXPECT_EQ(call(10, 1, 2), Errno::OK);  // each chain has its own order
}

TEST_F(CallOrderTest, Z2OnlyTheCurrentEpochIsAdmittedAndItCountsAnew) {
  EXPECT_EQ(call(9, 100), Errno::WRONG_EPOCH);
  EXPECT_EQ(call(11, 100), Errno::WRONG_EPOCH);
  EXPECT_EQ(call(0, 100, 3), Errno::WRONG_EPOCH);  // an unknown chain
  EXPECT_EQ(call(10, 50), Errno::OK);
  setEpoch(11);
  EXPECT_EQ(call(10, 51), Errno::WRONG_EPOCH);
  EXPECT_EQ(call(11, 1), Errno::OK);
}

TEST_F(CallOrderTest, ACallOfAnotherClusterOvertakesNothing) {
  auto stranger = keeper.ownContext(10);
  ++stranger.cluster;
  EXPECT_EQ(order.enter(stranger, ChainId(1), 100).wait(world.scope).err(), Errno::WRONG_CLUSTER);
  EXPECT_EQ(call(10, 1), Errno::OK);
}

TEST_F(CallOrderTest, AMemberThatIsBehindWaitsForTheSendersViewButNotForEver) {
  auto sender = keeper.ownContext(11);
  ++sender.view;
  EXPECT_EQ(order.enter(sender, ChainId(1), 1).wait(world.scope).err(), Errno::WRONG_EPOCH);
  Entry early = order.enter(sender, ChainId(1), 1);
  world.pass(kViewWaitMs / 2);
  setEpoch(11);
  EXPECT_TRUE(world.wait(kj::mv(early)).ok());
}

TEST_F(CallOrderTest, Z2CallsRunOneAtATimeAlsoAcrossEpochs) {
  auto first = world.wait(enter(10, 1));
  auto second = enter(10, 2);
  EXPECT_FALSE(second.poll(world.scope));
  setEpoch(11);
  auto third = enter(11, 1);
  EXPECT_EQ(call(11, 1, 2), Errno::OK);
  *first = nullptr;
  auto running = world.wait(kj::mv(second));
  EXPECT_FALSE(third.poll(world.scope));
  *running = nullptr;
  EXPECT_TRUE(world.wait(kj::mv(third)).ok());
}

}  // namespace
}  // namespace dfs::cold_test
