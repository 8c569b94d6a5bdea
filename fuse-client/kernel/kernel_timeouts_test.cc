#include "fuse-client/kernel/kernel_timeouts.h"

#include "tests/sim/world/world.h"

#include <capnp/message.h>
#include <gtest/gtest.h>

namespace dfs {
namespace {

constexpr InodeId kParent(5);
constexpr uint64_t kValidUntil = UINT64_MAX;

struct Telling {
  SimWorld world{1};
  kj::Own<SimProcess> process = world.machine("client").process("/data");
  KernelTimeouts timeouts{process->env.clock, KernelTimeouts::kDirectoryMs};
  capnp::MallocMessageBuilder message;
  schema::Attr::Builder attr = message.initRoot<schema::Attr>();
  int drops = 0;

  Telling() {
    attr.setIno(kParent.value);
    attr.setMode(0755);
    pass(1);
  }
  void pass(uint64_t ms) { process->env.clock.sleep(ms).wait(world.scope); }
  void suspendFor(uint64_t ms) { world.machine("client").clock.offsetMs += ms; }  // no timer fires
  uint64_t give(uint64_t right = kValidUntil) { return timeouts.give(attr.asReader(), right); }
  void countDrops() {
    timeouts.endBy([this](InodeId) -> kj::Maybe<kj::Promise<bool>> {
      ++drops;
      return nullptr;
    });
    timeouts.hasOnly(kParent, 0755, 0, 0);
  }
  uint64_t after(uint64_t ms) { return process->env.clock.bootMs() + ms; }
  void giveAfterAMoment() {
    give();
    pass(KernelTimeouts::kStillMs + 5);  // clocks drift
    EXPECT_EQ(give(), KernelTimeouts::kDirectoryMs);
  }
};

TEST(KernelTimeouts, AreGivenWhereTheKernelHasHadTheRightsForAMoment) {
  Telling t;
  EXPECT_EQ(t.give(), 0u);
  t.timeouts.endBy([&t](InodeId) -> kj::Maybe<kj::Promise<bool>> {
    ++t.drops;
    return nullptr;
  });
  t.giveAfterAMoment();
  EXPECT_EQ(t.give(t.process->env.clock.bootMs() + KernelTimeouts::kDirectoryMs), 0u) << "past the right to answer from memory";

  t.timeouts.end(kParent);
  EXPECT_EQ(t.drops, 1);
  EXPECT_FALSE(t.timeouts.ending());
  t.attr.setNlink(3);
  EXPECT_EQ(t.give(), KernelTimeouts::kDirectoryMs) << "times and counts may change";

  t.timeouts.end(kParent);
  t.attr.setMode(0700);
  t.timeouts.seen(t.attr.asReader());
  t.attr.setMode(0755);
  EXPECT_EQ(t.give(), 0u) << "the kernel may have heard of other rights meanwhile";
}

TEST(KernelTimeouts, AreGivenAtOnceWhereTheKernelNeverHadOtherRights) {
  Telling t;
  t.timeouts.endBy([](InodeId) -> kj::Maybe<kj::Promise<bool>> { return nullptr; });
  t.timeouts.hasOnly(kParent, 0755, 0, 0);
  EXPECT_EQ(t.give(), KernelTimeouts::kDirectoryMs);
  t.timeouts.hasOnly(kParent, 0700, 0, 0);
  EXPECT_EQ(t.give(), 0u) << "another answer tells of others";
}

TEST(KernelTimeouts, AnAclEndsBeforeAChangeThoughNoTimeoutWasGiven) {
  Telling t;
  t.countDrops();
  t.timeouts.renewed(kValidUntil);
  t.timeouts.mayHaveAcl(kParent, true);
  t.timeouts.end(kParent);
  EXPECT_EQ(t.drops, 0) << "this mount's own changes of names leave it";
  t.timeouts.endWithAcl(kParent);
  t.timeouts.endWithAcl(kParent);
  EXPECT_EQ(t.drops, 1);

  t.attr.setMode(0700);
  EXPECT_EQ(t.give(), 0U);
  t.timeouts.mayHaveAcl(kParent, true);
  t.timeouts.endWithAcl(kParent);
  EXPECT_EQ(t.drops, 1) << "it would discard the answer with the new mode";
  t.timeouts.ended().wait(t.world.scope);
  EXPECT_EQ(t.drops, 2);
}

TEST(KernelTimeouts, AreNotGivenUntilAnUnwatchedAclIsDropped) {
  Telling t;
  t.countDrops();
  t.timeouts.mayHaveAcl(kParent, true);
  EXPECT_EQ(t.give(), KernelTimeouts::kDirectoryMs);
  t.timeouts.mayHaveAcl(kParent, false);
  t.timeouts.mayHaveAcl(kParent, true);  // perhaps the default ACL
  EXPECT_EQ(t.give(), 0U);
  EXPECT_EQ(t.drops, 1);
  EXPECT_EQ(t.give(), KernelTimeouts::kDirectoryMs);

  t.timeouts.mayHaveAcl(kParent, true);
  t.pass(5'000);
  t.timeouts.endAll();
  EXPECT_EQ(t.drops, 2) << "for the timeout, whose reply a thread may not have taken yet";
  EXPECT_EQ(t.give(), 0U);
  EXPECT_EQ(t.drops, 3);
}

TEST(KernelTimeouts, AnInvalidationThatComesLateDiscardsNoAnswer) {
  Telling t;
  t.countDrops();
  EXPECT_EQ(t.give(t.after(3'000)), KernelTimeouts::kDirectoryMs);
  t.timeouts.mayHaveAcl(kParent, true);
  t.suspendFor(4'000);
  t.timeouts.endWithAcl(kParent);
  EXPECT_EQ(t.drops, 0);
  EXPECT_EQ(t.give(t.after(3'000)), 0U) << "the ACL is outdated";
  EXPECT_EQ(t.drops, 1);
}

TEST(KernelTimeouts, OneThatRanOutWithoutTheRightIsNotEndedLater) {
  Telling t;
  t.countDrops();
  EXPECT_NE(t.give(t.after(2'000)), 0U);
  t.suspendFor(3'000);
  t.pass(3'000);
  t.timeouts.end(kParent);
  t.timeouts.renewed(kValidUntil);
  t.timeouts.end(kParent);
  EXPECT_EQ(t.drops, 0);
}

TEST(KernelTimeouts, NoReplyCanStartOneAfterAChangeOrWithoutTheRight) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    SimRandom random(seed);
    std::set<uint64_t> untaken;  // replies with a timeout that the kernel would still accept
    Telling t;
    t.timeouts.endBy([&](InodeId ino) -> kj::Maybe<kj::Promise<bool>> {
      untaken.erase(ino.value);
      return nullptr;
    });
    uint64_t rightEndsMs = 0, inodes = 0, given = 0;
    bool isConnected = true;
    for (int step = 0; step < 1'000; ++step) {
      if (random.below(isConnected ? 300 : 5) == 0) isConnected = !isConnected;
      if (isConnected) t.timeouts.renewed(rightEndsMs = t.after(3'000));
      for (int i = 0; i < 5; ++i) {
        InodeId ino(++inodes);
        t.timeouts.hasOnly(ino, 0755, 0, 0);
        if (t.timeouts.give(ino, 0755, 0, 0, rightEndsMs) > 0)
          given += untaken.insert(ino.value).second;
      }
      t.pass(random.below(1'000));
      bool resets = random.below(300) == 0;
      if (resets) t.timeouts.endAll();
      ASSERT_TRUE(untaken.empty() || (!resets && t.after(0) < rightEndsMs)) << step;
      auto changed = random.between(1, inodes);
      t.timeouts.endWithAcl(InodeId(changed));
      ASSERT_FALSE(untaken.contains(changed)) << step;
    }
    EXPECT_GT(given, inodes / 2);
  }
}

TEST(KernelTimeouts, AResetWaitsForALongQueueOfNotifications) {
  Telling t;
  auto& timer = t.process->env.clock.timer();
  auto idleAt = timer.now();
  t.timeouts.endBy([&](InodeId) {
    idleAt = kj::max(idleAt, timer.now()) + 100 * kj::MICROSECONDS;
    return timer.atTime(idleAt).then([&t]() { return ++t.drops > 0; });
  });
  constexpr int kTimeouts = 5'000;
  for (uint64_t ino = 1, given = 0; given < kTimeouts; ++ino) {
    t.timeouts.hasOnly(InodeId(ino), 0755, 0, 0);
    given += t.timeouts.give(InodeId(ino), 0755, 0, 0, kValidUntil) > 0;
  }
  t.pass(5'000);
  t.timeouts.forget(kParent);
  t.timeouts.endAll();
  t.timeouts.ended().wait(t.world.scope);
  EXPECT_EQ(t.drops, kTimeouts - 1);
}

TEST(KernelTimeouts, OnlyARecentChangeOfRightsDelaysTheEndOfAnAcl) {
  Telling t;
  t.countDrops();
  t.timeouts.renewed(kValidUntil);
  t.attr.setMode(0700);
  t.timeouts.seen(t.attr.asReader());
  t.pass(KernelTimeouts::kStillMs + 5);
  t.timeouts.seen(t.attr.asReader());
  t.timeouts.mayHaveAcl(kParent, true);
  t.timeouts.endWithAcl(kParent);
  EXPECT_EQ(t.drops, 1);
}

TEST(KernelTimeouts, EndOnlyWhenTheKernelKnowsTheDirectory) {
  Telling t;
  t.timeouts.endBy([&t](InodeId) { return kj::Promise<bool>(++t.drops == 3); });
  t.giveAfterAMoment();
  t.timeouts.end(kParent);
  auto ended = t.timeouts.ended();
  EXPECT_FALSE(ended.poll(t.world.scope));
  ended.wait(t.world.scope);
  EXPECT_EQ(t.drops, 3);
}

TEST(KernelTimeouts, AreOverByThemselvesWhereTheKernelDoesNotAnswer) {
  Telling t;
  t.timeouts.endBy([](InodeId) { return kj::Promise<bool>(kj::NEVER_DONE); });
  t.giveAfterAMoment();
  auto from = t.process->env.clock.bootMs();
  t.timeouts.end(kParent);
  t.timeouts.ended().wait(t.world.scope);
  EXPECT_GE(t.process->env.clock.bootMs() - from, KernelTimeouts::kDirectoryMs + KernelTimeouts::kLateMs);
}

TEST(KernelTimeouts, WhoWaitsWhenTheyGoIsNotWoken) {
  SimWorld world(2);
  auto process = world.machine("client").process("/data");
  bool woken = false;
  kj::Promise<void> waiting = nullptr;
  {
    KernelTimeouts timeouts(process->env.clock, KernelTimeouts::kFileMs);
    timeouts.endBy([](InodeId) -> kj::Maybe<kj::Promise<bool>> { return kj::Promise<bool>(kj::NEVER_DONE); });
    timeouts.hasOnly(kParent, 0755, 0, 0);
    ASSERT_GT(timeouts.give(kParent, 0755, 0, 0, kValidUntil), 0u);
    timeouts.end(kParent);
    waiting = timeouts.ended().then([&woken]() { woken = true; }, [](kj::Exception&&) {}).eagerlyEvaluate(nullptr);
  }
  world.pass(10);
  EXPECT_FALSE(woken);
}

}  // namespace
}  // namespace dfs
