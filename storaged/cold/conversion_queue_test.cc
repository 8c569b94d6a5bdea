// Method: the queue of a head with a 2+1 stripe on stores 3 to 5, and a 1+1 stripe on 3 and 4.

#include "storaged/cold/conversion_queue.h"

#include "tests/support/storaged/cold_fixture.h"

namespace dfs::cold_test {
namespace {

class ConversionQueueTest : public ColdFixture {
 protected:
  using Conversions = ConversionQueue::Conversions;
  using Codes = std::vector<std::string>;
  static constexpr ErasureCode kCopies{1, 1}, kReplicas{};
  static constexpr BlockVersion kWritten{5, 2};

  ConversionQueueTest() {
    addStripe(kCode);
    addStripe(kCopies);
  }

  static BlockId nth(uint64_t sequence) { return {kChain, sequence}; }
  void putReplicated(uint64_t count) {
    for (uint64_t i = 1; i <= count; ++i) putReplicas(Encoding(kTag, kCode, nth(i)), kWritten);
  }
  Conversions to(ErasureCode code, std::initializer_list<uint64_t> sequences) {
    Conversions wanted;
    for (auto i : sequences) wanted[nth(i)] = {stateAt(1, nth(i)).at, code};
    return wanted;
  }
  ConversionQueue::Answer ask(Conversions wanted, IdRange range = idsOf(kChain)) {
    auto answer = wait(head().queue.replace(range, kj::mv(wanted)));
    world.pass(500);
    return answer;
  }
  Codes codes(uint64_t count) {  // of the first blocks; "-" for replicas
    Codes all;
    for (uint64_t i = 1; i <= count; ++i) {
      auto manifest = manifestOf(*at(2).store, nth(i));
      all.push_back(manifest ? manifest->code.text() : "-");
    }
    return all;
  }
};

TEST_F(ConversionQueueTest, Z3ABlockGoesToFragmentsToAnotherCodeAndBack) {
  putReplicated(1);
  startMonitor();
  ask(to(kCode, {1}));
  EXPECT_EQ(codes(1), Codes{"2+1"});
  ask(to(kCode, {1}));
  EXPECT_EQ(stateAt(1, nth(1)).at, kTag);
  ask(to(kCopies, {1}));
  EXPECT_EQ(codes(1), Codes{"1+1"});
  ask(to(kReplicas, {1}));
  EXPECT_TRUE(hasReplicas(Encoding(kTag, kCode, nth(1)), {5, 5}));
  for (uint32_t node : {3, 4, 5}) EXPECT_TRUE(at(node).cold.fragments.held().empty());
}

TEST_F(ConversionQueueTest, Z3UnsuitableBlocksAreNamedAndChangedOnesSkipped) {
  putReplicated(2);
  auto wanted = to(kCode, {1, 2, 3});
  --wanted[nth(1)].expected.version;
  EXPECT_EQ(ask(wanted).unsuitable, std::vector{nth(3)});
  EXPECT_EQ(codes(2), (Codes{"-", "2+1"}));
  wanted.erase(nth(2));
  ask(wanted);
  EXPECT_EQ(ask(wanted).lastFailure, Errno::OK);  // a race is no failure
}

TEST_F(ConversionQueueTest, OneRunsAtATimeAndARequestReplacesOnlyItsRange) {
  putReplicated(5);
  hold(Call::PUT, {5});
  ask(to(kCode, {1, 2, 3, 4, 5}));
  EXPECT_EQ(takeCalls(Call::PUT), (Nodes{3, 4, 5}));
  ask({}, {nth(2), nth(4)});
  ask({}, idsOf(ChainId(2)));
  answerAll();
  world.pass(500);
  EXPECT_EQ(codes(5), (Codes{"2+1", "2+1", "-", "-", "2+1"}));
}

TEST_F(ConversionQueueTest, LanesTakeTurns) {
  putReplicated(4);
  auto wanted = to(kCopies, {1, 2, 3});
  wanted.merge(to(kCode, {4}));
  hold(Call::PUT, {5});
  ask(wanted);
  EXPECT_EQ(codes(4), (Codes{"1+1", "-", "-", "-"}));
}

TEST_F(ConversionQueueTest, AFullStoreStopsOnlyItsLaneAndIsReportedWithTheNextRequest) {
  putReplicated(4);
  startMonitor();
  refuse(5, Call::PUT, Errno::NO_SPACE);
  auto wanted = to(kCode, {1, 2});
  wanted.merge(to(kCopies, {3, 4}));
  hold(Call::PUT, {5});  // until all are queued
  EXPECT_EQ(ask(wanted).lastFailure, Errno::OK);
  resume(5);
  world.pass(500);
  EXPECT_EQ(codes(4), (Codes{"-", "-", "1+1", "1+1"}));
  EXPECT_EQ(scripts[5].received[Call::PUT], 1U);
  answerAll();
  EXPECT_EQ(ask(to(kCode, {1})).lastFailure, Errno::NO_SPACE);
  EXPECT_EQ(ask(to(kCode, {2})).lastFailure, Errno::OK);
  EXPECT_EQ(codes(2), (Codes{"2+1", "2+1"}));
}

TEST_F(ConversionQueueTest, Z3AChangeOfCodeDoesNotBeginWithoutItsTargets) {
  putCold(Encoding(kTag, kCopies, nth(1)));
  setOnline(5, false);
  ask(to(kCode, {1}));
  EXPECT_EQ(ask(to(kCode, {1})).lastFailure, Errno::AGAIN);
  EXPECT_EQ(codes(1), Codes{"1+1"});
}

TEST_F(ConversionQueueTest, Z3AStalledChangeOfCodeLeavesAllBlocksAsTheyWere) {
  for (uint64_t i : {1, 2}) putCold(Encoding(kTag, kCopies, nth(i)));
  startMonitor();
  refuse(5, Call::PUT, Errno::NO_SPACE);
  ask(to(kCode, {1, 2}));
  EXPECT_EQ(takeCalls(Call::PUT), (Nodes{3, 4, 5}));
  ask(to(kCode, {1, 2}));
  EXPECT_EQ(takeCalls(Call::PUT), Nodes{5});  // the others write nothing in vain (H14)
  EXPECT_EQ(codes(2), (Codes{"1+1", "1+1"}));
}

TEST_F(ConversionQueueTest, H14ReplicasReturnOnlyAboveTheFloorOfTheStore) {
  const auto floor = kDiskBytes / kStoreFloorShare + at(1).store->reserveBytes();
  putCold(Encoding(kTag, kCode, nth(1)));
  leaveFree(1, floor - 100'000);
  ask(to(kReplicas, {1}));
  EXPECT_EQ(codes(1), Codes{"2+1"});
  leaveFree(1, floor + 100'000);
  EXPECT_EQ(ask(to(kReplicas, {1})).lastFailure, Errno::NO_SPACE);
  EXPECT_EQ(codes(1), Codes{"-"});
}

TEST_F(ConversionQueueTest, Z3AShortChainTakesReplicasOnlyIfTheySurviveAsMuchAsTheStripe) {
  putCold(Encoding(kTag, kCode, nth(1)));
  auto isRestored = [this]() {
    publish();
    ask(to(kReplicas, {1}));
    return stateAt(1, nth(1)).label.empty();
  };
  chain.members[1].state = MemberState::OFFLINE;
  EXPECT_FALSE(isRestored());
  chain.members.pop_back();
  EXPECT_FALSE(isRestored());
  stripe().members.pop_back();
  EXPECT_TRUE(isRestored());
}

TEST_F(ConversionQueueTest, Z3AConversionNeverGivesUpUnits) {
  putCold(Encoding(kTag, kCode, nth(1)), {3});
  putCold(Encoding(kTag, kCode, nth(2)));
  ask(to(kReplicas, {1, 2}));
  EXPECT_EQ(codes(2), (Codes{"2+1", "-"}));
}

}  // namespace
}  // namespace dfs::cold_test
