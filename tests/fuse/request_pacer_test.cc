// Which requests a load limit delays, and what ends a delay, in virtual time.

#include "fuse-client/vfs/load_throttle.h"
#include "tests/fuse/fuse_world.h"

#include <fcntl.h>
#include <sys/syscall.h>

namespace dfs {
namespace {

struct PacedWorld {
  // The limited user owes 20 seconds of each kind.
  static constexpr uint32_t kLimited = 1000, kThread = 77;
  static constexpr uint64_t kNode = 5;

  kj::EventLoop loop;
  kj::WaitScope scope{loop};
  kj::TimerImpl timer{kj::origin<kj::TimePoint>()};
  LoadThrottle throttle{timer};
  FakeVfs vfs;
  FakeCallers callers;
  RequestPacer pacer{vfs, timer, callers};
  std::vector<uint32_t> resumed;  // opcodes
  uint64_t unique = 0;

  PacedWorld() {
    vfs.limitedBy = &throttle;
    throttle.setShares({{kLimited, {1, 1, 1}}});
    throttle.charge(kLimited, {20, 20, 20});
    pacer.resumeBy([this](kj::ArrayPtr<kj::byte> request) {
      resumed.push_back(reinterpret_cast<fuse_in_header*>(request.begin())->opcode);
    });
  }
  bool delays(uint32_t opcode, const std::string& body = "", uint32_t uid = kLimited) {
    fuse_in_header head{};
    head.opcode = opcode;
    head.unique = unique += 2;
    head.nodeid = kNode;
    head.uid = uid;
    head.pid = kThread;
    auto request = in(head) + body;
    return pacer.take(kj::arrayPtr(request.data(), request.size()).asBytes());
  }
  size_t resumedAfter(uint64_t ms) {
    timer.advanceTo(timer.now() + ms * kj::MILLISECONDS);
    scope.poll();
    return resumed.size();
  }
};

TEST(RequestPacer, DelaysOnlyTheLimitedUserAndOnlyForTheDebtAtArrival) {
  PacedWorld w;
  EXPECT_FALSE(w.delays(FUSE_OPENDIR, "", 1001));
  EXPECT_TRUE(w.delays(FUSE_OPENDIR));
  w.throttle.charge(w.kLimited, {5});
  EXPECT_EQ(w.resumedAfter(19'990), 0);
  EXPECT_EQ(w.resumedAfter(10), 1);
  EXPECT_TRUE(w.delays(FUSE_OPEN));
  w.throttle.setShares({});
  EXPECT_EQ(w.resumedAfter(5), 2);
}

TEST(RequestPacer, NeverDelaysUnderADirectoryLockNorWriteBackNorAnUnlock) {
  PacedWorld w;
  w.vfs.contended = true;  // as every directory is
  for (auto opcode : {FUSE_LOOKUP, FUSE_CREATE, FUSE_MKDIR, FUSE_UNLINK, FUSE_RMDIR, FUSE_RENAME,
                      FUSE_LINK, FUSE_READDIR, FUSE_READDIRPLUS, FUSE_SETATTR, FUSE_GETXATTR,
                      FUSE_FSYNCDIR, FUSE_RELEASE, FUSE_FORGET, FUSE_SETLK, FUSE_FLUSH})
    EXPECT_FALSE(w.delays(opcode)) << opcode;
  fuse_write_in writeBack{};
  writeBack.write_flags = FUSE_WRITE_CACHE;
  EXPECT_FALSE(w.delays(FUSE_WRITE, in(writeBack)));
}

TEST(RequestPacer, DelaysNoCloseWithinAnExec) {
  PacedWorld w;
  EXPECT_TRUE(w.delays(FUSE_FLUSH));
  w.callers.executes = true;
  EXPECT_FALSE(w.delays(FUSE_FLUSH));
}

TEST(RequestPacer, DelaysChangesOfAnOpenFileUntilSomebodyNeedsItAndItsFirstLock) {
  PacedWorld w;
  for (auto opcode : {FUSE_SETATTR, FUSE_SETXATTR, FUSE_REMOVEXATTR, FUSE_FALLOCATE})
    EXPECT_TRUE(w.delays(opcode)) << opcode;
  w.vfs.contended = true;
  EXPECT_EQ(w.resumedAfter(5), 4);
  EXPECT_FALSE(w.delays(FUSE_SETLKW));
  w.vfs.holdsLocks = false;
  EXPECT_TRUE(w.delays(FUSE_SETLKW));
}

TEST(RequestPacer, DelaysTheGetattrOfAPathWalkButNotThatUnderTheLock) {
  PacedWorld w;
  w.callers.call = SystemCall::CHANGES_NAME;
  EXPECT_FALSE(w.delays(FUSE_GETATTR));
  w.delays(FUSE_UNLINK);
  EXPECT_FALSE(w.pacer.policy().mayCacheAttributes(w.kNode));
  EXPECT_TRUE(w.delays(FUSE_GETATTR));
  EXPECT_FALSE(w.delays(FUSE_GETATTR));
  w.delays(FUSE_UNLINK);
  w.delays(FUSE_LOOKUP);  // of a rename's target, before the directory itself is checked
  EXPECT_FALSE(w.delays(FUSE_GETATTR));
  w.callers.call = SystemCall::INSPECTS;
  EXPECT_TRUE(w.delays(FUSE_GETATTR));
}

TEST(RequestPacer, AWriteGoesOnWhenSomebodyNeedsItsFile) {
  PacedWorld w;
  EXPECT_TRUE(w.delays(FUSE_WRITE));
  EXPECT_FALSE(w.pacer.policy().mayCacheName(w.kNode));
  w.callers.call = SystemCall::INSPECTS;
  w.pacer.policy().found(w.kNode, 88);
  EXPECT_EQ(w.resumedAfter(5), 0);
  w.callers.call = SystemCall::CHANGES_NAME;
  w.pacer.policy().found(w.kNode, 88);
  EXPECT_EQ(w.resumedAfter(5), 1);
  EXPECT_FALSE(w.delays(FUSE_WRITE));

  w.resumedAfter(1000);
  EXPECT_TRUE(w.delays(FUSE_WRITE));
  w.vfs.contended = true;
  EXPECT_EQ(w.resumedAfter(5), 2);
  EXPECT_FALSE(w.delays(FUSE_WRITE));
  EXPECT_TRUE(w.delays(FUSE_FLUSH));
}

TEST(RequestPacer, AWriteWaitsBrieflyWhileOthersCanLockItsFileWithoutALookup) {
  PacedWorld w;
  for (size_t writes = 1; writes <= kMemoryMs / 100; ++writes) {
    EXPECT_TRUE(w.delays(FUSE_WRITE));
    EXPECT_EQ(w.resumedAfter(100), writes);
  }
  w.resumed.clear();
  EXPECT_TRUE(w.delays(FUSE_WRITE));
  EXPECT_EQ(w.resumedAfter(900), 0);
}

TEST(RequestPacer, NoPartOfAnAppendOvertakesAnother) {
  PacedWorld w;
  w.pacer.policy().created(w.kNode, w.kLimited);
  fuse_write_in part{};
  part.flags = O_RDWR | O_APPEND | O_DIRECT;
  for (size_t i = 0; i < RequestPacer::kBackgroundSlotsMax; ++i)
    EXPECT_TRUE(w.delays(FUSE_WRITE, in(part)));
  EXPECT_FALSE(w.delays(FUSE_WRITE, in(part)));
  EXPECT_EQ(w.resumed.size(), RequestPacer::kBackgroundSlotsMax);

  w.resumed.clear();
  EXPECT_TRUE(w.delays(FUSE_WRITE, in(part)));
  w.throttle.setShares({{w.kLimited, {200, 200, 200}}});  // the next waits for only 100 ms
  EXPECT_TRUE(w.delays(FUSE_WRITE, in(part)));
  w.throttle.charge(w.kLimited, {.bytesWritten = 1000});
  EXPECT_EQ(w.resumedAfter(200), 0);

  w.vfs.limitedBy = nullptr;
  EXPECT_FALSE(w.delays(FUSE_WRITE, in(part)));
  EXPECT_EQ(w.resumed.size(), 2);
}

TEST(RequestPacer, TheDelayedWritesOfAFileGoOnTogether) {
  PacedWorld w;
  w.pacer.policy().created(w.kNode, w.kLimited);
  EXPECT_TRUE(w.delays(FUSE_WRITE));
  w.resumedAfter(100);
  EXPECT_TRUE(w.delays(FUSE_WRITE));
  EXPECT_EQ(w.resumedAfter(950), 0);
  EXPECT_EQ(w.resumedAfter(50), 2);
}

TEST(RequestPacer, LeavesMostBackgroundSlotsToOthers) {
  PacedWorld w;
  for (uint32_t i = 0; i < kBackgroundMax; ++i) w.delays(FUSE_READ);
  EXPECT_EQ(w.pacer.delayed().size(), kBackgroundMax / 4);
  w.callers.call = SystemCall::READS;
  EXPECT_TRUE(w.delays(FUSE_GETATTR));
  w.pacer.resumeAll();
  EXPECT_TRUE(w.delays(FUSE_READ));
}

TEST(RequestPacer, AKillEndsADelayAtOnceAndAnotherSignalSoon) {
  for (bool kills : {false, true}) {
    PacedWorld w;
    EXPECT_TRUE(w.delays(FUSE_OPEN));
    if (kills) w.callers.doomed.insert(w.kThread);
    EXPECT_TRUE(w.delays(FUSE_INTERRUPT, in(fuse_interrupt_in{w.unique})));
    EXPECT_EQ(w.resumedAfter(5), kills ? 2 : 0);
    w.resumedAfter(DelayPolicy::kRiskyMsMax);
    EXPECT_EQ(w.resumed, (std::vector<uint32_t>{FUSE_OPEN, FUSE_INTERRUPT}));
    EXPECT_EQ(w.delays(FUSE_FLUSH), !kills);
  }
}

TEST(RequestPacer, TellsSystemCallsApart) {
  auto of = [](long number, unsigned flags) {
    return classifySystemCall(
        kj::str(number, " 0x3 0x1 0x", kj::hex(flags), " 0x0 0x0 0x0 0x7ffd00000000 0x1").cStr());
  };
  EXPECT_EQ(of(SYS_openat, O_RDWR), SystemCall::INSPECTS);
  EXPECT_EQ(of(SYS_openat, O_CREAT), SystemCall::CHANGES_NAME);
  EXPECT_EQ(of(SYS_lseek, 0), SystemCall::OTHER);
  EXPECT_EQ(classifySystemCall("-1 0x7ffd00000000 0x1"), SystemCall::UNNUMBERED);
  EXPECT_EQ(classifySystemCall("running"), SystemCall::UNSEEN);
}

}  // namespace
}  // namespace dfs
