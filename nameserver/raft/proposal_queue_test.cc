// ProposalQueue alone. Each command carries a number, by which the tests recognize it in a batch.

#include "nameserver/raft/proposal_queue.h"

#include <capnp/serialize.h>
#include <gtest/gtest.h>

#include <vector>

namespace dfs {
namespace {

struct ProposalQueueTest : testing::Test {
  using Numbers = std::vector<uint64_t>;
  static constexpr size_t kEntryBytes = 4096;
  static constexpr size_t kQueued = 4;

  ~ProposalQueueTest() noexcept override {}

  kj::Promise<OutcomeMessage> create(uint64_t number, Durable when = Durable::NOW) {
    auto message = kj::heap<capnp::MallocMessageBuilder>();
    auto command = message->initRoot<schema::Command>();
    command.setAckedUpTo(number);
    command.getDo().initCreate();
    return queue.push(queue.prepare(kj::mv(message), when));
  }
  kj::Promise<OutcomeMessage> unlink(uint64_t number, uint32_t nameBytes = 1) {
    auto message = kj::heap<capnp::MallocMessageBuilder>();
    auto command = message->initRoot<schema::Command>();
    command.setAckedUpTo(number);
    command.getDo().initUnlink().initName(nameBytes);
    return queue.push(queue.prepare(kj::mv(message), Durable::NOW));
  }
  Numbers batchAt(uint64_t index) {
    auto body = queue.takeBatch(index).body;
    EXPECT_LE(body.size(), kEntryBytes);
    kj::ArrayInputStream stream(body);
    capnp::InputStreamMessageReader reader(stream);
    Numbers numbers;
    for (auto command : reader.getRoot<schema::Entry>().getCommands()) {
      numbers.push_back(command.getAckedUpTo());
    }
    return numbers;
  }
  bool refused(kj::Promise<OutcomeMessage>& outcome) {
    return outcome.poll(scope) &&
           outcome.wait(scope)->getRoot<schema::Outcome>().getErr() == Errno::NO_SPACE;
  }
  bool rejected(kj::Promise<OutcomeMessage>& outcome, kj::Exception::Type type) {
    if (!outcome.poll(scope)) return false;
    KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { outcome.wait(scope); })) {
      return e->getType() == type;
    }
    return false;
  }

  kj::EventLoop loop;
  kj::WaitScope scope{loop};
  ProposalQueue queue{kEntryBytes, kQueued};
  const kj::Exception deposed = KJ_EXCEPTION(DISCONNECTED, "deposed");
};

TEST_F(ProposalQueueTest, BatchesKeepArrivalOrderAndFitAnEntry) {
  for (uint64_t number : {1, 2, 3}) (void)unlink(number, kEntryBytes / 3);
  (void)unlink(4);  // would fit into the first batch
  EXPECT_EQ(batchAt(7), (Numbers{1, 2}));
  EXPECT_EQ(batchAt(8), (Numbers{3, 4}));
  EXPECT_TRUE(queue.empty());
}

TEST_F(ProposalQueueTest, AnOversizedCommandThrows) {
  EXPECT_THROW((void)unlink(1, kEntryBytes), kj::Exception);
  EXPECT_TRUE(queue.empty());
}

TEST_F(ProposalQueueTest, ABatchIsSyncedIfAnyCommandAsksForIt) {
  for (auto when : {Durable::SOON, Durable::NOW, Durable::SOON}) (void)create(1, when);
  EXPECT_EQ(queue.takeBatch(7).when, Durable::NOW);
  for (auto when : {Durable::SOON, Durable::ANSWERED}) (void)create(2, when);
  EXPECT_EQ(queue.takeBatch(8).when, Durable::SOON);
}

TEST_F(ProposalQueueTest, OnlyQueuedProposalsCountTowardsTheLimit) {
  for (uint64_t number = 1; number <= kQueued; ++number) (void)create(number);
  auto excess = create(9);
  EXPECT_TRUE(rejected(excess, kj::Exception::Type::OVERLOADED));
  EXPECT_EQ(batchAt(7).size(), kQueued);
  EXPECT_FALSE(queue.full());
  EXPECT_FALSE(queue.anyNeedsRoom());
}

TEST_F(ProposalQueueTest, RemovalsAndAcknowledgedCommandsMayUseTheReserve) {
  (void)unlink(1);
  auto creation = create(2);
  (void)create(3, Durable::ANSWERED);
  EXPECT_TRUE(queue.anyNeedsRoom());
  queue.refuseNeedingRoom();
  EXPECT_TRUE(refused(creation));
  EXPECT_FALSE(queue.anyNeedsRoom());
  EXPECT_EQ(batchAt(7), (Numbers{1, 3}));
}

TEST_F(ProposalQueueTest, EmptyingTheQueueSparesProposalsInFlight) {
  auto inFlight = create(1);
  batchAt(7);
  auto removal = unlink(2);
  queue.refuseQueued();
  EXPECT_TRUE(refused(removal));
  auto creation = create(3);
  queue.rejectQueued(deposed);
  EXPECT_TRUE(rejected(creation, deposed.getType()));
  EXPECT_FALSE(queue.anyNeedsRoom());
  EXPECT_FALSE(inFlight.poll(scope));
}

TEST_F(ProposalQueueTest, WaitersAreHandedOutOnceInCommandOrder) {
  auto first = create(1), second = create(2);
  batchAt(7);
  EXPECT_TRUE(queue.takeWaiters(6).empty());
  auto waiters = queue.takeWaiters(7);
  ASSERT_EQ(waiters.size(), 2u);
  waiters[1]->fulfill(noSpaceOutcome());
  EXPECT_FALSE(first.poll(scope));
  EXPECT_TRUE(refused(second));
  EXPECT_TRUE(queue.takeWaiters(7).empty());
}

TEST_F(ProposalQueueTest, TruncationRejectsOnlyTheReplacedEntries) {
  auto kept = create(1);
  batchAt(7);
  auto replaced = create(2);
  batchAt(8);
  auto change = kj::newPromiseAndFulfiller<OutcomeMessage>();
  queue.addWaiter(9, kj::mv(change.fulfiller));
  queue.rejectInFlight(8, deposed);
  EXPECT_FALSE(kept.poll(scope));
  EXPECT_TRUE(rejected(replaced, deposed.getType()));
  EXPECT_TRUE(rejected(change.promise, deposed.getType()));
  EXPECT_TRUE(queue.takeWaiters(8).empty());
}

}  // namespace
}  // namespace dfs
