// Method: the pipeline of store 1 on a memory store, in virtual time. Its successor is a fake whose
// replies the test scripts.

#include "storaged/replica/write_pipeline.h"

#include "common/base/checksum.h"
#include "common/net/wire.h"
#include "storaged/replica/unit_repair.h"
#include "tests/sim/world/world.h"
#include "tests/support/storaged/memory_block_store.h"

#include <gtest/gtest.h>

#include <deque>

namespace dfs {
namespace {

using Received = std::vector<std::string>;

struct SuccessorScript {
  Received received;          // each call, with the epoch in which it was sent
  std::deque<Errno> replies;  // then OK
  bool hangs = false;
  bool syncs = true;
};

class ScriptedSuccessor final : public schema::BlockReplica::Server {
 public:
  explicit ScriptedSuccessor(SuccessorScript& script) : script_(script) {}
  kj::Promise<void> apply(ApplyContext context) override {
    context.getResults().setSynced(script_.syncs);
    return reply("update", context);
  }
  kj::Promise<void> install(InstallContext context) override { return reply("whole", context); }

 private:
  template <typename Context> kj::Promise<void> reply(const char* call, Context& context) {
    script_.received.emplace_back(
        kj::str(call, " ", context.getParams().getAt().getEpoch()).cStr());
    if (script_.hangs) return kj::NEVER_DONE;
    if (script_.replies.empty()) return kj::READY_NOW;
    context.getResults().setErr(script_.replies.front());
    script_.replies.pop_front();
    return kj::READY_NOW;
  }

  SuccessorScript& script_;
};

struct SuccessorDoor final : schema::StoreDoor::Server {
  explicit SuccessorDoor(SuccessorScript& successor) : script(successor) {}
  kj::Promise<void> replica(ReplicaContext context) override {
    context.getResults().setReplica(kj::heap<ScriptedSuccessor>(script));
    return kj::READY_NOW;
  }
  SuccessorScript& script;
};

class WritePipelineTest : public testing::Test {
 protected:
  static constexpr ChainId kChain{1};
  static constexpr BlockId kBlock{kChain, 5};
  static constexpr ChainMember kSelf{NodeId(1), MemberState::SERVING, 1};
  static constexpr ChainMember kNext{NodeId(2), MemberState::SERVING, 1};

  WritePipelineTest() {
    view.cluster = Uuid{7, 9};
    view.format = kNameStoreFormat;
    view.sessions.insert(SessionId(100));
    view.nodes[kNext.node].addresses = {"next:1"};
    keeper.registered(kSelf.node, view.cluster, 1);
    reconfigure({kSelf, kNext});
  }
  ~WritePipelineTest() noexcept override {}

  void reconfigure(std::vector<ChainMember> members) {
    auto& chain = view.chains[kChain];
    chain = {kChain, chain.epoch + 1, 2, kj::mv(members)};
    publish();
  }
  void publish() {
    ++view.version;
    keeper.install(view);
    world.pass(1000);
  }

  Task<bool> run(uint64_t version, bool sync) {
    // Writes one byte, and so a part of a unit.
    auto payload = kj::refcounted<Payload>(BlockUpdate{kBlock, {{0, 1}}});
    payload->data = kj::StringPtr("x").asBytes();
    payload->sums = unitSums(0, payload->data);
    payload->request = {100, version};
    payload->sync = sync;
    BlockVersion next{keeper.epochOf(kChain), version};
    (void)co_await store.reserve(toWrite(*payload));
    WritePipeline::Update update(pipeline, kj::addRef(*payload), next, next.epoch);
    update.forwardEarly();
    auto err = co_await update.apply(payload->writeAt(next), reservations.adopt(kBlock));
    if (err != Errno::OK) co_return false;
    co_return co_await update.commitAndSync(next.epoch);
  }
  kj::Promise<bool> write(uint64_t version = 1, bool sync = false) {
    kj::Promise<bool> running = run(version, sync);
    world.pass(1000);
    return running;
  }
  bool isCommitted() { return disk->blocks.at(kBlock).state.committed; }

  SimWorld world{1};
  kj::Own<SimProcess> here = world.machine("here").process("/data");
  kj::Own<SimProcess> there = world.machine("next").process("/data");
  SuccessorScript successor;
  kj::Own<RpcServer> server = world.wait(
      serveRpc(there->env, "next:1", [this](const RpcCaller&) -> capnp::Capability::Client {
        return schema::StoreDoor::Client(kj::heap<SuccessorDoor>(successor));
      }));
  View view;
  std::shared_ptr<MemoryBlocks> disk = std::make_shared<MemoryBlocks>();
  MemoryBlockStore store{here->env, disk};
  ViewKeeper keeper{here->env};
  UpdateLocks locks{store};
  Peers peers{here->env, keeper};
  ReplicaClient client{here->env, keeper, peers, store};
  UnitRepair units{keeper, store, client};
  BadBlocks bad{here->env, keeper, store, locks, units};
  ReplicaParts parts{here->env, keeper, store, locks, bad, client};
  SpaceReservations reservations{parts};
  WritePipeline pipeline{parts, reservations};
};

TEST_F(WritePipelineTest, AnUpdateIsRetriedUntilTheSuccessorTakesIt) {
  successor.replies = {Errno::AGAIN, Errno::WRONG_EPOCH};
  world.wait(write());
  EXPECT_EQ(successor.received, Received(3, "update 1"));
  EXPECT_TRUE(isCommitted());
  EXPECT_EQ(pipeline.pendingCount(), 0U);
}

TEST_F(WritePipelineTest, OnlyWhatCannotBeRefusedIsForwardedWhileItIsApplied) {
  disk->applyMs = 5000;
  auto creation = write();
  EXPECT_EQ(successor.received.size(), 1U);
  world.wait(kj::mv(creation));
  auto overwrite = write(2);
  EXPECT_EQ(successor.received.size(), 1U);
  world.wait(kj::mv(overwrite));
  EXPECT_EQ(successor.received.size(), 2U);
}

TEST_F(WritePipelineTest, C8TheReservationEndsWithTheApplyEvenIfThatFails) {
  disk->failed = true;
  world.wait(write());
  EXPECT_TRUE(disk->reserved.empty());
  EXPECT_EQ(pipeline.committedCount(), 0U);
  EXPECT_EQ(pipeline.pendingCount(), 0U);
}

TEST_F(WritePipelineTest, C7ASuccessorWithoutTheLastVersionGetsTheWholeBlock) {
  reconfigure({kSelf, {kNext.node, MemberState::SYNCING}});
  for (uint64_t version : {1, 2}) {  // forwarded early, and not
    successor = {.replies = {Errno::STALE}};
    world.wait(write(version));
    EXPECT_EQ(successor.received, (Received{"update 2", "whole 2"}));
    EXPECT_EQ(pipeline.wholeBlockCount(), version);
  }
}

TEST_F(WritePipelineTest, C2AnUpdateIsForwardedAgainInANewEpoch) {
  successor.hangs = true;
  auto running = write();
  EXPECT_FALSE(isCommitted());
  successor.hangs = false;
  reconfigure({kSelf, kNext});
  EXPECT_EQ(successor.received, (Received{"update 1", "update 2"}));
  EXPECT_TRUE(isCommitted());
}

TEST_F(WritePipelineTest, AMemberThatLeavesTheChainDoesNotCommit) {
  successor.hangs = true;
  auto running = write();
  reconfigure({kNext, {kSelf.node, MemberState::SYNCING}});
  EXPECT_THROW(world.wait(kj::mv(running)), kj::Exception);
  EXPECT_FALSE(isCommitted());
  EXPECT_EQ(pipeline.pendingCount(), 0U);
}

TEST_F(WritePipelineTest, C13AnUpdateWaitsWhileItsChainIsReadOnly) {
  reconfigure({kSelf, {kNext.node, MemberState::OFFLINE, kUpToDate}});
  auto running = write();
  EXPECT_TRUE(pipeline.isBlocked());
  EXPECT_FALSE(isCommitted());
  reconfigure({kSelf});
  EXPECT_FALSE(pipeline.isBlocked());
  EXPECT_TRUE(isCommitted());
}

TEST_F(WritePipelineTest, C3AFenceWaitsOnlyForTheUpdatesOfEndedSessions) {
  successor.hangs = true;
  auto running = write();
  EXPECT_TRUE(kj::Promise<void>(pipeline.awaitFencedWrites()).poll(world.scope));
  view.sessions.clear();
  publish();
  kj::Promise<void> fence = pipeline.awaitFencedWrites();
  EXPECT_FALSE(fence.poll(world.scope));
  reconfigure({kSelf});
  EXPECT_TRUE(fence.poll(world.scope));
}

TEST_F(WritePipelineTest, AnUpdateCountsAsSyncedOnlyIfEveryMemberHasSynced) {
  EXPECT_FALSE(world.wait(write(1, false)));
  EXPECT_EQ(disk->syncs, 0U);
  EXPECT_TRUE(world.wait(write(2, true)));
  successor.syncs = false;
  EXPECT_FALSE(world.wait(write(3, true)));
  reconfigure({kSelf});
  EXPECT_TRUE(world.wait(write(4, true)));
}

TEST(ReplicaRank, C16TheEpochCountsFirstThenTheVersionThenBeingIntact) {
  const ReplicaRank ascending[] = {{1, 9, false}, {2, 1, true}, {2, 1, false}, {2, 2, true}};
  for (auto& a : ascending) {
    for (auto& b : ascending) EXPECT_EQ(a.outranks(b), &a > &b);
  }
}

}  // namespace
}  // namespace dfs
