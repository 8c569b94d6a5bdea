#include "fuse-client/kernel/late_threads.h"

#include "tests/sim/world/world.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

struct Threads {
  SimWorld world{1};
  kj::Own<SimProcess> process = world.machine("client").process("/data");
  LateThreads late{process->env.clock};
  std::map<int32_t, uint64_t> ran;  // those that want a processor

  Threads() {
    late.seeBy([this](int32_t tid) -> kj::Maybe<uint64_t> {
      auto found = ran.find(tid);
      if (found == ran.end()) return nullptr;
      return found->second;
    });
  }
  kj::Promise<void> after(uint64_t ms) { return process->env.clock.sleep(ms); }
  uint64_t msWaited() {
    auto from = process->env.clock.bootMs();
    waited = late.allRan().wait(world.scope);
    return process->env.clock.bootMs() - from;
  }
  bool waited = false;
};

TEST(LateThreads, AreWaitedForUntilTheyHaveRun) {
  Threads t;
  t.ran = {{1, 500}, {2, 7}};
  t.late.answered(1);
  t.late.answered(3);  // waits for something by now
  auto runs = t.after(40).then([&t]() { t.ran[1] += 3; }).eagerlyEvaluate(nullptr);
  auto ms = t.msWaited();
  EXPECT_TRUE(t.waited);
  EXPECT_GE(ms, 38u);
  EXPECT_LE(ms, 46u);
}

TEST(LateThreads, AreNotWaitedForWithoutEnd) {
  Threads t;
  t.ran = {{1, 500}};
  t.late.answered(1);
  EXPECT_LE(t.msWaited(), LateThreads::kLateMs + 5);
  t.after(LateThreads::kLateMs).wait(t.world.scope);
  EXPECT_EQ(t.msWaited(), 0u);
  EXPECT_FALSE(t.waited);
}

}  // namespace
}  // namespace dfs
