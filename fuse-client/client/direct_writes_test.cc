// Writes through O_DIRECT that fail, and the truncations that follow them: the kernel's and the programs'.

#include "tests/support/client/client_world.h"

namespace dfs {
namespace {

using namespace fake;

constexpr int32_t kWriter = 7;

struct FakeCallers final : Callers {
  InCall now = InCall::NO;
  kj::Maybe<ThreadState> thread(int32_t) override { return nullptr; }
  CallerRights rights(int32_t) override { return {}; }
  InCall truncating(int32_t) override { return now; }
};

struct DirectWorld : World {
  Mount b{world, "b"};
  FakeCallers threads;
  Vfs::Created made;
  FileHandle there;

  DirectWorld() {
    a.vfs->setCallers(threads);
    made = a.create("f");
    EXPECT_EQ(a.write(made.opened.handle, 0, "four"), Errno::OK);
    EXPECT_EQ(sizeAt(a), 4u);
    there = b.open("f");
  }
  uint64_t sizeAt(Mount& m) { return world.wait(m.vfs->getattr(made.attr.ino))->size; }
  kj::Promise<Outcome<uint32_t>> direct(uint64_t at, std::string text) {
    auto data = kj::heapArray<kj::byte>(text.size());
    memcpy(data.begin(), text.data(), text.size());
    return a.vfs->write(made.opened.handle, at, kj::mv(data), {.direct = true, .tid = kWriter},
                        nullptr);
  }
  void failToWrite(uint64_t at) {
    for (auto& [id, chain] : cluster.view.chains) cluster.full.insert(id.value);
    EXPECT_EQ(world.wait(direct(at, "x")).err(), Errno::NO_SPACE);
    cluster.full.clear();
  }
  uint64_t cut(uint64_t size, int32_t tid = kWriter) {
    SetAttr set;
    set.size = true;
    set.to.size = size;
    Caller caller;
    caller.tid = tid;
    auto done = world.wait(a.vfs->setattr(made.attr.ino, set, made.opened.handle, caller));
    EXPECT_EQ(done.err(), Errno::OK);
    return done->size;
  }
};

TEST(DirectWrites, WhatOthersHaveWrittenOutlivesTheKernelsCutAfterAFailure) {
  for (auto seen : {InCall::NO, InCall::UNSEEN}) {
    DirectWorld w;
    w.threads.now = seen;
    ASSERT_EQ(w.b.write(w.there, 4, "teen"), Errno::OK);
    w.failToWrite(20'000);
    EXPECT_EQ(w.cut(4), 8u);
    EXPECT_EQ(*w.b.read(w.there, 0, 100), "fourteen");
  }
}

TEST(DirectWrites, WhatOthersWriteAfterTheFailureOutlivesItToo) {
  DirectWorld w;
  w.failToWrite(20'000);
  ASSERT_EQ(w.b.write(w.there, 4, "teen"), Errno::OK);
  EXPECT_EQ(w.cut(4), 8u);
  EXPECT_EQ(*w.b.read(w.there, 0, 100), "fourteen");
}

TEST(DirectWrites, OfACallThatFailedInPartNothingStaysBehindTheEnd) {
  DirectWorld w;
  w.cluster.holdWrites = true;
  auto lost = kj::heap(w.direct(4, "teen"));
  auto whole = w.direct(20'000, "x");
  w.world.pass(100);
  lost = nullptr;
  w.cluster.holdWrites = false;
  w.cluster.writesGo.wake();
  EXPECT_EQ(w.world.wait(kj::mv(whole)).err(), Errno::OK);
  EXPECT_EQ(w.sizeAt(w.a), 20'001u);
  EXPECT_EQ(w.cut(4), 4u);
  EXPECT_EQ(*w.b.read(w.there, 0, 100), "four");
}

TEST(DirectWrites, AFileThatOthersHaveCutIsNotMadeLonger) {
  DirectWorld w;
  SetAttr set;
  set.size = true;
  set.to.size = 1;
  ASSERT_EQ(w.world.wait(w.b.vfs->setattr(w.made.attr.ino, set, w.there, {})).err(), Errno::OK);
  w.failToWrite(20'000);
  EXPECT_EQ(w.cut(4), 1u);
}

TEST(DirectWrites, AProgramCutsItsFileAfterAFailureAtOnce) {
  DirectWorld w;
  w.failToWrite(20'000);
  w.threads.now = InCall::YES;
  EXPECT_EQ(w.cut(4), 4u);
  EXPECT_EQ(w.cut(3), 3u);
  w.threads.now = InCall::NO;  // it is asked for only right after a failure, and of that thread
  EXPECT_EQ(w.cut(2), 2u);
  w.failToWrite(20'000);
  EXPECT_EQ(w.cut(1, kWriter + 1), 1u);
  w.threads.now = InCall::UNSEEN;
  EXPECT_EQ(w.cut(0), 0u);
}

}  // namespace
}  // namespace dfs
