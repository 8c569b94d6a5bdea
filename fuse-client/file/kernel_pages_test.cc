#include "fuse-client/file/kernel_pages.h"

#include "tests/sim/world/world.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

constexpr DataVersion kOld{1, 1}, kNew{1, 2};
const uint64_t kPage = kernelPageBytes();

struct Kernel : KernelCaches {
  // Does what it is asked when goOn() says so.
  std::vector<std::pair<uint64_t, uint64_t>> dropped;
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> held;

  kj::Promise<void> dropAttributes(InodeId) override { return kj::READY_NOW; }
  kj::Promise<void> dropPages(InodeId, uint64_t offset, uint64_t bytes) override {
    dropped.push_back({offset, bytes});
    return wait();
  }
  kj::Promise<void> storePages(InodeId, uint64_t, kj::Array<kj::byte>) override { return wait(); }
  kj::Promise<void> raiseSize(InodeId, uint64_t) override { return wait(); }
  kj::Promise<void> wait() {
    auto pair = kj::newPromiseAndFulfiller<void>();
    held.push_back(kj::mv(pair.fulfiller));
    return kj::mv(pair.promise);
  }
  void goOn() {
    auto all = kj::mv(held);
    held.clear();
    for (auto& one : all) one->fulfill();
  }
};

struct Failures : kj::TaskSet::ErrorHandler {
  void taskFailed(kj::Exception&& e) override { ADD_FAILURE() << e.getDescription().cStr(); }
};

struct OneFile {
  SimWorld world{1};
  kj::Own<SimProcess> process = world.machine("client").process("/data");
  Kernel kernel;
  WriteWindow window{process->env.clock};
  Failures failures;
  kj::TaskSet tasks{failures};
  KernelSide side{process->env.clock, window, tasks, kernel};
  kj::Own<KernelPages> pages = kj::refcounted<KernelPages>(side, InodeId(5));

  kj::Own<KernelPages::Request> request(uint64_t offset, uint64_t bytes, bool write) {
    return kj::heap<KernelPages::Request>(kj::addRef(*pages), offset, bytes, write);
  }
  void goOn() {
    for (int i = 0; i < 5; ++i) {
      kernel.goOn();
      world.pass(1);
    }
  }
};

TEST(KernelPages, ADropPassesOverARequestAndComesBackForItsPages) {
  OneFile f;
  auto read = f.request(kPage, 10, false);
  auto drop = f.pages->drop();
  f.goOn();
  EXPECT_TRUE(drop.poll(f.world.scope));
  std::vector<std::pair<uint64_t, uint64_t>> around{{0, kPage}, {2 * kPage, 0}};
  EXPECT_EQ(f.kernel.dropped, around);
  EXPECT_TRUE(f.pages->mayBe());
  f.kernel.dropped.clear();
  read = nullptr;
  f.goOn();
  EXPECT_EQ(f.kernel.dropped, (std::vector<std::pair<uint64_t, uint64_t>>{{kPage, kPage}}));
}

TEST(KernelPages, AReadFromBeforeADropCountsForNothing) {
  OneFile f;
  auto before = f.pages->drops();
  auto drop = f.pages->drop();
  EXPECT_NE(f.pages->drops(), before);
  f.goOn();
}

TEST(KernelPages, PagesOfTwoVersionsAreKnownToBeMixed) {
  OneFile f;
  f.pages->read(kOld);
  f.pages->read(kOld);
  EXPECT_FALSE(f.pages->mixed());
  f.pages->read(kNew);
  EXPECT_TRUE(f.pages->mixed());
  auto drop = f.pages->drop();
  EXPECT_FALSE(f.pages->mixed());
  f.goOn();
}

TEST(KernelPages, WhatIsStoredWhereAProgramWritesMayBeMixed) {
  OneFile f;
  for (bool overwritten : {false, true}) {
    auto storing = kj::Promise<void>(f.pages->store(100, kj::heapArray<kj::byte>(1))).eagerlyEvaluate(nullptr);
    EXPECT_TRUE(f.pages->mixed()) << "until it is known";
    if (overwritten) f.request(100, 10, true);
    f.goOn();
    EXPECT_EQ(f.pages->mixed(), overwritten);
  }
}

TEST(KernelPages, WhoWaitsForWritesDoesNotWaitForLaterOnes) {
  OneFile f;
  auto first = f.request(0, 10, true);
  auto waiting = kj::Promise<void>(f.pages->done(KernelPages::Which::WRITES)).eagerlyEvaluate(nullptr);
  auto later = f.request(0, 10, true);
  f.world.pass(1);
  EXPECT_FALSE(waiting.poll(f.world.scope));
  first = nullptr;
  f.world.pass(1);
  EXPECT_TRUE(waiting.poll(f.world.scope));
}

}  // namespace
}  // namespace dfs
