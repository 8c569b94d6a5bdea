#include "tests/support/client/client_world.h"

#include <unistd.h>

#include <random>

namespace dfs::fake {
namespace {

class CrowdedLog {
  // Four threads append to one file and ask for its size. A writer runs again, and so lets the kernel apply its WRITE's reply, only
  // just before the next append. Another mount recalls the lease; stores and notifications are slow at times.
 public:
  explicit CrowdedLog(uint32_t seed) : random_(seed) { world_.go(); }

  void step() {
    auto tid = static_cast<int32_t>(1 + random_() % 4);
    auto action = random_() % 16;
    if (action < 4) {
      append(tid);
    } else if (action < 10) {
      ask(tid);
    } else if (action == 10) {
      start(other_.vfs->getattr(world_.made.attr.ino).ignoreResult());
    } else if (action == 11) {
      world_.a.kernel.hold = random_() % 2 == 0;
      world_.a.kernel.held.wake();
    } else if (action == 12) {
      world_.go();
      world_.cluster.holdWrites = random_() % 3 == 0;
    } else {
      world_.world.pass(random_() % 5);
    }
  }

  void finish() {
    world_.go();
    world_.a.kernel.hold = false;
    world_.a.kernel.held.wake();
    for (auto& call : calls_) world_.world.wait(kj::mv(call));
  }

 private:
  void start(kj::Promise<void> call) { calls_.push_back(call.eagerlyEvaluate(nullptr)); }

  void append(int32_t tid) {
    if (busy_.contains(writer_) || !busy_.insert(tid).second) return;
    writer_ = tid;
    auto written =
        world_.a.vfs->write(world_.handle(), ++appliedSize_, kj::heapArray<kj::byte>({'x'}),
                            {.append = true, .tid = tid}, nullptr);
    start(written.then([this, tid](Outcome<uint32_t>&& result) {
      EXPECT_EQ(result.err(), Errno::OK);
      busy_.erase(tid);
    }));
  }

  void ask(int32_t tid) {
    if (tid == writer_ || writer_ == 0 || !busy_.insert(tid).second) return;
    auto asked = world_.a.vfs->getattrToRead(world_.made.attr.ino, world_.handle(), tid);
    start(asked.then([this, tid, atLeast = appliedSize_](Outcome<Attr>&& attr) {
      EXPECT_GE(attr->size, atLeast);
      EXPECT_LE(attr->size, std::max(appliedSize_, world_.a.kernel.size));
      busy_.erase(tid);
    }));
  }

  EarlyWorld world_;
  Mount other_{world_.world, "b"};
  std::mt19937 random_;
  std::set<int32_t> busy_;  // threads that wait for a reply
  int32_t writer_ = 0;
  uint64_t appliedSize_ = 0;  // without the last append
  std::vector<kj::Promise<void>> calls_;
};

TEST(KernelFile, NoThreadIsToldASizeThatTheKernelLacks) {
  for (uint32_t seed = 1; seed <= 50 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    CrowdedLog log(seed);
    for (int i = 0; i < 2000; ++i) log.step();
    log.finish();
  }
}

constexpr int32_t kFaults = 9;

struct Reading final : Callers {
  kj::Maybe<ThreadState> thread(int32_t) override { return nullptr; }
  InCall truncating(int32_t) override { return InCall::UNSEEN; }
  InCall seeking(int32_t tid) override { return tid == 0 ? InCall::UNSEEN : InCall::NO; }
  InCall reading(int32_t tid) override { return tid == kFaults ? InCall::NO : InCall::YES; }
  CallerRights rights(int32_t) override { return {}; }
};

struct LateThread : World {
  // Mount a has cached a file, and one of its threads is in a call on it and does not run.
  explicit LateThread(uint64_t size = 5) {
    a.vfs->setCallers(callers);
    EXPECT_EQ(a.write(handle, 0, std::string(size, 'a')), Errno::OK);
    EXPECT_EQ(a.read(handle, 0, size + 1)->size(), size);
    a.kernel.size = size;
    a.kernel.isInCall = true;
  }
  void set(Mount& mount, const SetAttr& set) {
    EXPECT_TRUE(world.wait(mount.vfs->setattr(ino, set, nullptr, {})).ok());
  }
  void run() {
    a.kernel.isInCall = false;
    a.kernel.callReturned.wake();
  }
  template <typename T> bool waits(kj::Promise<T>& promise, uint64_t ms) {
    promise = promise.eagerlyEvaluate(nullptr);
    world.pass(ms);
    return !promise.poll(world.scope);
  }

  Reading callers;
  Mount b{world, "b"};
  Vfs::Created made = a.create("f");
  InodeId ino = made.attr.ino;
  FileHandle handle = made.opened.handle;
};

TEST(KernelFile, AShortReadWaitsForTheTruncatingThread) {
  LateThread w;
  w.set(w.a, {.size = true, .to = {.size = 2}});
  EXPECT_EQ(*w.a.read(w.handle, 0, 2), "aa");
  auto read = w.a.vfs->read(w.handle, 0, 4096, {.cached = true});
  EXPECT_TRUE(w.waits(read, 5'000));
  w.a.kernel.size = 2;  // the thread now waits for the READ's page, with the inode lock
  EXPECT_EQ(w.world.wait(kj::mv(read))->size(), 2U);
}

TEST(KernelFile, AShortReadNeedsNoInodeLockOnceAWriteWasSeenToReturn) {
  LateThread w;
  ASSERT_EQ(w.a.write(w.handle, 5, "line"), Errno::OK);
  auto asked = w.a.vfs->getattrToRead(w.ino, w.handle, 7);
  EXPECT_TRUE(w.waits(asked, 10));
  w.a.kernel.size = 9;  // the writer runs, and begins its next call
  EXPECT_EQ(w.world.wait(kj::mv(asked))->size, 9U);
  w.set(w.b, {.size = true, .to = {.size = 2}});
  w.a.kernel.size = 2;  // a direct write does not keep the kernel from accepting that
  EXPECT_EQ(w.a.read(w.handle, 0, 4096).err(), Errno::OK);
}

TEST(KernelFile, AShortReadFailsIfTheKernelRefusesTheSmallerSize) {
  LateThread w;
  w.set(w.b, {.size = true, .to = {.size = 2}});
  EXPECT_EQ(w.a.read(w.handle, 0, 4096).err(), Errno::INTR);
  w.run();
  EXPECT_EQ(*w.a.read(w.handle, 0, 4096), "aa");
  EXPECT_EQ(w.a.kernel.size, 2U);
}

TEST(KernelFile, APageFaultIsAnsweredThoughTheKernelRefusesTheSmallerSize) {
  // An exception of V7. The padded page goes before the next read.
  LateThread w;
  w.set(w.b, {.size = true, .to = {.size = 2}});
  EXPECT_EQ(w.world.wait(w.a.vfs->read(w.handle, 0, 4096, {true, kFaults}))->size(), 2U);
  auto drops = w.a.kernel.drops;
  w.run();
  EXPECT_TRUE(w.world.wait(w.a.vfs->getattrToRead(w.ino, w.handle, 8)).ok());
  EXPECT_GT(w.a.kernel.drops, drops);
}

TEST(KernelFile, AnOfferThatWaitsForAPageHoldsUpNeitherASmallerOneNorACall) {
  LateThread w;
  w.run();
  w.a.kernel.holdOffers = true;
  for (uint64_t size : {3, 2}) {
    w.set(w.b, {.size = true, .to = {.size = size}});
    EXPECT_EQ(*w.a.read(w.handle, 0, 4096), std::string(size, 'a'));
  }
  auto withdrawals = w.a.kernel.withdrawals;
  auto drops = w.a.kernel.drops;
  EXPECT_EQ(w.a.write(w.handle, 2, std::string(9000, 'b')), Errno::OK);
  EXPECT_GT(w.a.kernel.withdrawals, withdrawals);
  EXPECT_GT(w.a.kernel.drops, drops) << "a program could dirty pages that the offer then discards";
}

TEST(KernelFile, ARemoteGrowthIsReportedAfterTheLocalWriteThatMissedIt) {
  LateThread w;
  EXPECT_EQ(w.b.write(w.b.open("f"), 5, "b"), Errno::OK);
  auto asked = w.a.vfs->getattrToRead(w.ino, w.handle, 8);
  EXPECT_TRUE(w.waits(asked, 5'000));
  EXPECT_TRUE(w.world.wait(w.a.writing(w.handle, 5, "c", true)).ok());
  EXPECT_TRUE(w.waits(asked, 20'000));
  EXPECT_EQ(w.a.kernel.raises, 0U);
  w.run();
  EXPECT_EQ(w.world.wait(kj::mv(asked))->size, 7U);
  EXPECT_EQ(w.a.kernel.size, 7U);
}

TEST(KernelFile, ForAnInvisibleCallerTheSizeRisesWithoutTheLockAndReadsWaitInstead) {
  // The exception of V7: whole pages that the late thread appends need no READ.
  LateThread w;
  EXPECT_EQ(w.b.write(w.b.open("f"), 5, "b"), Errno::OK);
  EXPECT_EQ(w.world.wait(w.a.vfs->getattrToRead(w.ino, w.handle, 0))->size, 6U);
  EXPECT_EQ(w.a.kernel.size, 6U);
  auto read = w.a.vfs->read(w.handle, 0, 4096, {.cached = true});
  EXPECT_TRUE(w.waits(read, 300));
  w.run();
  EXPECT_EQ(w.world.wait(kj::mv(read))->size(), 6U);
}

TEST(KernelFile, AMisplacedAppendIsRepairedInThePageThatAReaderMayHold) {
  auto size = static_cast<uint64_t>(sysconf(_SC_PAGESIZE)) - 4;
  LateThread w(size);
  w.run();
  EXPECT_EQ(w.b.write(w.b.open("f"), size, "bb"), Errno::OK);
  EXPECT_TRUE(w.a.read(w.handle, 0, size + 4).ok());
  EXPECT_TRUE(w.world.wait(w.a.writing(w.handle, size, "cccccc", true)).ok());
  EXPECT_EQ(w.a.kernel.stored, "bbcc");
}

TEST(KernelFile, AnAppendAtAStaleEndIsRepairedInThePageThatAReaderMayHold) {
  auto staleEnd = static_cast<uint64_t>(sysconf(_SC_PAGESIZE)) - 4;
  LateThread w(staleEnd);
  w.run();
  w.set(w.b, {.size = true, .to = {.size = 2}});
  EXPECT_EQ(*w.a.read(w.handle, 0, staleEnd + 4), "aa");
  ASSERT_EQ(w.a.kernel.size, 2U);
  EXPECT_TRUE(w.world.wait(w.a.writing(w.handle, staleEnd, "cccccc", true)).ok());
  EXPECT_EQ(w.a.kernel.stored, "cccccc");
}

TEST(KernelFile, NewPermissionsReachTheKernelThoughItDiscardsTheReply) {
  LateThread w;
  w.run();
  w.set(w.b, {.mode = true, .to = {.mode = 0600}});
  EXPECT_EQ(w.b.write(w.b.open("f"), 5, "secret"), Errno::OK);
  auto attr = w.world.wait(w.a.vfs->getattr(w.ino));
  EXPECT_EQ(attr->mode, 0600U);
  EXPECT_EQ(w.a.kernel.offeredMode, 0600U);
}

}  // namespace
}  // namespace dfs::fake
