#include "fuse-client/kernel/kernel_names.h"

#include "tests/sim/world/world.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

constexpr InodeId kHere(5), kThere(6), kChild(7);
constexpr uint64_t kRight = UINT64_MAX;

struct Naming {
  SimWorld world{1};
  kj::Own<SimProcess> process = world.machine("client").process("/data");
  KernelNames names{process->env.clock};
  std::vector<std::string> ended;
  bool hangs = false;

  Naming() {
    world.pass(100);
    names.endBy([this](InodeId, const std::vector<std::string>& all) -> kj::Promise<void> {
      for (auto& name : all) ended.push_back(name);
      if (hangs) return kj::NEVER_DONE;
      return kj::READY_NOW;
    });
  }
  uint64_t give(InodeId directory, const char* name) {
    auto ms = names.give({directory, name}, kChild, true, kRight);
    names.written(0);
    return ms;
  }
  uint64_t msOfDrop(InodeId directory) {
    auto from = process->env.clock.bootMs();
    names.drop(directory);
    names.over().wait(world.scope);
    return process->env.clock.bootMs() - from;
  }
};

TEST(KernelNames, LastWhereTheyCanBeEndedAndADropEndsThem) {
  Naming n;
  EXPECT_EQ(n.give(kHere, "a"), KernelNames::kLongMs);
  EXPECT_EQ(n.give(kThere, "b"), KernelNames::kLongMs);
  EXPECT_LE(n.msOfDrop(kHere), KernelNames::kOverMs + 1);
  EXPECT_EQ(n.ended, std::vector<std::string>{"a"});
  EXPECT_EQ(n.give(kHere, "a"), 0u) << "it would only delay others";
  n.world.pass(KernelNames::kPauseMs + 100);
  EXPECT_EQ(n.give(kHere, "a"), KernelNames::kLongMs);
  n.msOfDrop(kHere);
  n.world.pass(KernelNames::kPauseMs + 100);
  EXPECT_EQ(n.give(kHere, "a"), 0u) << "twice as long the next time";
}

TEST(KernelNames, EndWithAChangeOfWhatTheyStandFor) {
  // Without a question the kernel would judge by the old owner who may remove it.
  Naming n;
  n.give(kHere, "a");
  n.give(kThere, "b");
  n.msOfDrop(kChild);
  EXPECT_EQ(n.ended, (std::vector<std::string>{"a", "b"}));
}

TEST(KernelNames, AreShortWhereTheDirectoryHasAnotherNumber) {
  Naming n;
  EXPECT_EQ(n.names.give({kHere, "a"}, kChild, false, kRight), KernelNames::kShortMs);
  n.names.written(0);
  EXPECT_GE(n.msOfDrop(kHere), KernelNames::kOverMs - 1);
  EXPECT_TRUE(n.ended.empty());
}

TEST(KernelNames, AreEndedUnderTheNameThatTheyHaveNow) {
  Naming n;
  n.give(kHere, "a");
  n.names.moved(kHere, {kThere, "b"}, kChild);
  n.msOfDrop(kThere);
  EXPECT_EQ(n.ended, std::vector<std::string>{"b"});
  // Nobody would tell of a change there.
  n.names.moved(kHere, {kThere, "c"}, nullptr);
  n.names.over().wait(n.world.scope);
  EXPECT_EQ(n.ended, (std::vector<std::string>{"b", "c"}));
}

TEST(KernelNames, AreShortEverywhereForAWhileAfterTheKernelWasHeldUp) {
  Naming n;
  n.hangs = true;
  n.give(kHere, "a");
  n.msOfDrop(kHere);
  EXPECT_EQ(n.give(kThere, "b"), KernelNames::kShortMs);
  n.world.pass(KernelNames::kOnlyShortMs);
  EXPECT_EQ(n.give(kThere, "b"), KernelNames::kLongMs);
}

TEST(KernelNames, AreOverByThemselvesWhereTheKernelIsHeldUp) {
  Naming n;
  n.hangs = true;
  n.give(kHere, "a");
  auto ms = n.msOfDrop(kHere);
  EXPECT_GE(ms, KernelNames::kLongMs);
  EXPECT_LE(ms, KernelNames::kLongMs + 2 * KernelNames::kOverMs);
}

}  // namespace
}  // namespace dfs
