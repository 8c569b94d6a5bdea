#include "tests/support/client/client_world.h"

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

TEST(KernelSync, NoThreadIsToldASizeThatTheKernelLacks) {
  for (uint32_t seed = 1; seed <= 50 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    CrowdedLog log(seed);
    for (int i = 0; i < 2000; ++i) log.step();
    log.finish();
  }
}

struct PreemptedThread final : Callers {
  kj::Maybe<ThreadState> thread(int32_t) override { return ThreadState{true, true, ranNs}; }
  Truncating truncating(int32_t) override { return Truncating::YES; }
  CallerRights rights(int32_t) override { return {}; }
  uint64_t ranNs = 0;
};

TEST(KernelSync, AShortReadWaitsForTheTruncatingThread) {
  PreemptedThread thread;
  EarlyWorld w;
  w.go();
  w.a.vfs->setCallers(thread);
  EXPECT_EQ(w.a.write(w.handle(), 1, "1234"), Errno::OK);
  SetAttr set;
  set.size = true;
  set.to.size = 2;
  EXPECT_TRUE(w.world.wait(w.a.vfs->setattr(w.made.attr.ino, set, w.handle(), {})).ok());
  auto read = w.a.vfs->read(w.handle(), 0, 4096).eagerlyEvaluate(nullptr);
  EXPECT_EQ(*w.a.read(w.handle(), 0, 2), "01");
  EXPECT_TRUE(w.waits(read));
  ++thread.ranNs;
  w.world.pass(20);
  ASSERT_TRUE(read.poll(w.world.scope));
  EXPECT_EQ(w.world.wait(kj::mv(read))->size(), 2u);
}

TEST(KernelSync, ARemoteGrowthIsReportedAfterTheLocalWriteThatMissedIt) {
  PreemptedThread thread;
  World w;
  Mount b(w.world, "b");
  w.a.vfs->setCallers(thread);
  auto made = w.a.create("f");
  auto append = [&](uint64_t kernelEnd) {
    return w.world.wait(w.a.vfs->write(made.opened.handle, kernelEnd,
                                       kj::heapArray<kj::byte>({'a'}), {.append = true, .tid = 7},
                                       nullptr));
  };
  EXPECT_TRUE(append(0).ok());
  EXPECT_EQ(b.write(b.open("f"), 1, "b"), Errno::OK);
  auto asked =
      w.a.vfs->getattrToRead(made.attr.ino, made.opened.handle, 8).eagerlyEvaluate(nullptr);
  w.world.pass(300);
  EXPECT_EQ(w.a.kernel.size, 2u);
  EXPECT_FALSE(asked.poll(w.world.scope));

  EXPECT_EQ(w.world.wait(w.a.vfs->getxattr(made.attr.ino, "security.capability")).err(),
            Errno::NO_DATA);
  ++thread.ranNs;
  w.world.pass(50);
  EXPECT_FALSE(asked.poll(w.world.scope));

  auto drops = w.a.kernel.drops;
  EXPECT_TRUE(append(1).ok());
  EXPECT_EQ(w.world.wait(kj::mv(asked))->size, 3u);
  EXPECT_GT(w.a.kernel.drops, drops);
}

}  // namespace
}  // namespace dfs::fake
