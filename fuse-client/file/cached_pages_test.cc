#include "fuse-client/file/cached_pages.h"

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
  kj::Own<PendingIo> io = kj::refcounted<PendingIo>(window);
  kj::Own<CachedPages> pages = kj::refcounted<CachedPages>(side, InodeId(5), *io);

  kj::Own<PendingIo::Request> request(uint64_t offset, uint64_t bytes, bool write) {
    return kj::heap<PendingIo::Request>(
        *io, offset, bytes, write ? PendingIo::Kind::WRITE : PendingIo::Kind::CACHED_READ);
  }
  void goOn() {
    for (int i = 0; i < 5; ++i) {
      kernel.goOn();
      world.pass(1);
    }
  }
};

TEST(CachedPages, ADropPassesOverAWriteAndComesBackForItsPages) {
  OneFile f;
  auto write = f.request(kPage, 10, true);
  auto drop = f.pages->invalidateAll();
  f.goOn();
  EXPECT_TRUE(drop.poll(f.world.scope));
  std::vector<std::pair<uint64_t, uint64_t>> around{{0, kPage}, {2 * kPage, 0}};
  EXPECT_EQ(f.kernel.dropped, around);
  EXPECT_TRUE(f.pages->invalidating());
  f.kernel.dropped.clear();
  write = nullptr;
  f.goOn();
  EXPECT_EQ(f.kernel.dropped, (std::vector<std::pair<uint64_t, uint64_t>>{{kPage, kPage}}));
}

TEST(CachedPages, AReadFromBeforeADropCountsForNothing) {
  OneFile f;
  auto before = f.io->restarts();
  auto drop = f.pages->invalidateAll();
  EXPECT_NE(f.io->restarts(), before);
  f.goOn();
}

TEST(CachedPages, PagesOfTwoVersionsAreKnownToBeMixed) {
  OneFile f;
  f.pages->fetching(kOld);
  f.pages->fetching(kOld);
  EXPECT_FALSE(f.pages->summary().stale);
  f.pages->fetching(kNew);
  EXPECT_TRUE(f.pages->summary().stale);
  auto drop = f.pages->invalidateAll();
  EXPECT_FALSE(f.pages->summary().stale);
  f.goOn();
}

TEST(CachedPages, APageThatIsReadDuringAnInvalidationStillCounts) {
  OneFile f;
  f.pages->read(0, 3 * kPage, 3 * kPage, 7);
  auto drop = f.pages->invalidateAll();
  f.world.pass(1);
  f.pages->read(0, kPage, kPage, 7);
  EXPECT_EQ(f.pages->end(), 3 * kPage);
  f.goOn();
  EXPECT_EQ(f.pages->end(), kPage);
}

TEST(PendingIo, WhoWaitsForWritesDoesNotWaitForLaterOnes) {
  OneFile f;
  auto first = f.request(0, 10, true);
  auto waiting = kj::Promise<void>(f.io->done(PendingIo::Which::WRITES)).eagerlyEvaluate(nullptr);
  auto later = f.request(0, 10, true);
  f.world.pass(1);
  EXPECT_FALSE(waiting.poll(f.world.scope));
  first = nullptr;
  f.world.pass(1);
  EXPECT_TRUE(waiting.poll(f.world.scope));
}

}  // namespace
}  // namespace dfs
