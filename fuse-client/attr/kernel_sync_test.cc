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

}  // namespace
}  // namespace dfs::fake
