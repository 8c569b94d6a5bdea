#include "storaged/chain/repair_pace.h"

#include "tests/sim/world/world.h"

#include <kj/vector.h>

#include <gtest/gtest.h>

namespace dfs {
namespace {

double shareOfRepairs(uint32_t percent, uint64_t requestsPerSec) {
  constexpr uint64_t kBlocks = 1000, kBlockMs = 20;
  SimWorld world(1);
  auto process = world.machine("store").process("/data");
  auto& clock = process->env.clock;
  auto began = clock.bootMs();
  RepairPace pace(clock, percent,
                  [&]() { return (clock.bootMs() - began) * requestsPerSec / 1000; });
  for (uint64_t i = 0; i < kBlocks; ++i) {
    pace.turn().wait(world.scope);
    world.pass(kBlockMs);
  }
  return 100.0 * kBlocks * kBlockMs / static_cast<double>(clock.bootMs() - began);
}

TEST(RepairPace, RepairsGetTheirShareBesideClientsAndAllTheTimeWithoutThem) {
  EXPECT_NEAR(shareOfRepairs(25, 500), 25, 3);
  EXPECT_NEAR(shareOfRepairs(60, 500), 60, 4);
  EXPECT_NEAR(shareOfRepairs(100, 500), 100, 1);
  EXPECT_NEAR(shareOfRepairs(25, 2), 100, 1);
}

Task<void> copyBlocks(RepairPace& pace, Admission& disk, Clock& clock) {
  for (int i = 0; i < 20; ++i) {
    auto turn = co_await pace.transferTurn(kBlockBytes);
    auto busy = co_await disk.reserve(1);
    co_await clock.sleep(50);
  }
}

TEST(RepairPace, ManyTransfersAtOnceKeepToTheShare) {
  constexpr int kStreams = 32;  // each needs the disk for a second
  SimWorld world(1);
  auto process = world.machine("store").process("/data");
  auto& clock = process->env.clock;
  while (clock.wallTime().sec % 4 != 3) world.pass(10);
  world.pass(1000);  // to the start of a period
  auto began = clock.bootMs();
  RepairPace pace(clock, 25, [&]() { return clock.bootMs(); });
  Admission disk(1, kStreams);
  kj::Vector<kj::Promise<void>> streams;
  for (int i = 0; i < kStreams; ++i) streams.add(copyBlocks(pace, disk, clock));
  world.pass(1500);
  EXPECT_EQ(disk.bytesHeld(), 0U);  // not even the first ones all begin at once
  kj::joinPromises(streams.releaseAsArray()).wait(world.scope);
  EXPECT_NEAR(100.0 * kStreams * 1000 / static_cast<double>(clock.bootMs() - began), 22, 3);
}

TEST(RepairPace, TransfersThatHangHoldUpOthersForOnePeriod) {
  SimWorld world(1);
  auto process = world.machine("store").process("/data");
  auto& clock = process->env.clock;
  RepairPace pace(clock, 25, [&]() { return clock.bootMs(); });
  auto first = pace.transferTurn(kBlockBytes).wait(world.scope);
  auto second = pace.transferTurn(kBlockBytes).wait(world.scope);
  kj::Promise<RepairPace::Transfer> third = pace.transferTurn(kBlockBytes);
  EXPECT_FALSE(third.poll(world.scope));
  world.pass(7000);  // with the wait for the next part
  EXPECT_TRUE(third.poll(world.scope));
}

}  // namespace
}  // namespace dfs
