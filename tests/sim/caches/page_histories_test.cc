// When a mount's kernel may keep the pages of a file that it has read.

#include "tests/sim/history.h"

#include <gtest/gtest.h>

#include <fcntl.h>

#include <string>

namespace dfs {
namespace {

struct KeptPages : History {
  // Client 0 has "f" in its kernel's cache, and keeps it open. Client 1 has written it, and holds no lease.
  static constexpr uint32_t kBytes = 3 * 4096;

  explicit KeptPages(uint32_t members, uint32_t stores = 2, uint64_t softTimeoutMs = 0)
      : History({.stores = stores,
                 .clients = 3,
                 .replicas = static_cast<uint8_t>(stores),
                 .delaysNames = true,
                 .nameservers = members},
                false) {
    configureClient = [softTimeoutMs](uint32_t, VfsOptions& options) {
      options.softTimeoutMs = softTimeoutMs;
    };
    create();
    pass(1000);  // until the log has the holders
    auto made = make(1, "f");
    ino = made.attr.ino;
    writer = made.opened.handle;
    overwrite('a');
    commit();
    pass(2000);
    KJ_REQUIRE(get<Outcome<Attr>>(client(0).kernel->lookup(vfs(0), kRootInode, "f")).ok());
    reader = get<Outcome<Vfs::Opened>>(cached().open({vfs(0), 0}, O_RDONLY))->handle;
    EXPECT_EQ(readCached(), all('a'));
    outlastRecords();
  }

  static std::string all(char byte) {
    std::string text(kBytes, byte);
    return text;
  }
  InodeModel& cached() { return client(0).kernel->inode(ino); }
  std::string readCached() {
    auto text = get<Outcome<std::string>>(cached().read({vfs(0), reader}, 0, kBytes));
    return text.ok() ? *text : nameOf(text.err()).cStr();
  }
  std::string readMapped() {
    auto text = get<Outcome<std::string>>(cached().splice({vfs(0), reader}, 0, kBytes));
    return text.ok() ? *text : nameOf(text.err()).cStr();
  }
  kj::Promise<Errno> lock(uint64_t owner, LockKind kind) {
    FileLock lock{ino, owner, LockSpace::POSIX, kind, {0, 9}, static_cast<uint32_t>(owner)};
    return vfs(0).lock(reader, lock, false, kj::NEVER_DONE).eagerlyEvaluate(nullptr);
  }
  void lockAndUnlock() {
    EXPECT_EQ(get(lock(1, LockKind::READ)), Errno::OK);
    EXPECT_EQ(get(lock(1, LockKind::NONE)), Errno::OK);
  }
  void outlastRecords() { pass(7000); }  // of holders (S9)
  void overwrite(char byte) { KJ_REQUIRE(write(1, writer, all(byte)) == Errno::OK); }
  void commit() { KJ_REQUIRE(get(vfs(1).fsync(ino, false)) == Errno::OK); }
  void overwriteAndCrash(char byte) {
    overwrite(byte);
    pass(500);  // the stores have it, and the commit is not due
    killClient(1);
  }
  void overwriteKeepingMtime(char byte) {
    SetAttr set;
    set.mtime = true;
    set.to.mtime = get(vfs(1).getattr(ino))->mtime;
    overwrite(byte);
    KJ_REQUIRE(get(vfs(1).setattr(ino, set, nullptr, {})).ok());
  }
  void expectStored(char byte) { EXPECT_EQ(read(2, open(2, "f")), std::string(100, byte)); }
  uint64_t fetched() { return statistics(0)["stores"]["bytesRead"]; }
  bool isKept(char byte) {
    auto before = fetched();
    EXPECT_EQ(readCached(), all(byte));
    return fetched() == before;
  }
  void overwriteAndCache(char byte) {
    // A new mtime would make the kernel drop pages by itself, whatever their version.
    overwriteKeepingMtime(byte);
    commit();
    expectStored(byte);
    outlastRecords();
    EXPECT_FALSE(isKept(byte));
    EXPECT_TRUE(isKept(byte));
  }

  enum class Stop { PLANNED, KILL, POWER_CUT };
  void changeLeader(Stop how = Stop::KILL) {
    auto old = leader().value();
    if (how == Stop::PLANNED) stopName(old);
    if (how == Stop::POWER_CUT) powerCutName(old);
    killName(old);
    if (nameservers() > 1) pass(4000);
    startName(old);
    KJ_REQUIRE(passUntil([this]() { return leader().has_value(); }, 60'000));
    pass(3000);
  }

  InodeId ino;
  FileHandle writer = 0, reader = 0;
};

TEST(PageHistories, V6AReadersLockDropsOnlyOldPages) {
  KeptPages c(3);
  auto before = c.fetched();
  c.lockAndUnlock();
  c.changeLeader();
  c.lockAndUnlock();
  EXPECT_EQ(c.readMapped(), c.all('a'));
  EXPECT_EQ(c.fetched(), before);
  c.overwrite('b');
  c.lockAndUnlock();
  EXPECT_EQ(c.readMapped(), c.all('b'));
}

TEST(PageHistories, V6ASecondLockDoesNotOvertakeTheCheckOfTheFirst) {
  KeptPages c(3);
  for (int i = 0; i < 10; ++i) c.lockAndUnlock();  // earns the delegation (G13)
  c.overwriteAndCrash('b');
  auto first = c.lock(1, LockKind::READ);
  c.pass(100);
  EXPECT_EQ(c.get(c.lock(2, LockKind::READ)), Errno::OK);
  EXPECT_EQ(c.readMapped(), c.all('b'));
  EXPECT_EQ(c.get(kj::mv(first)), Errno::OK);
}

TEST(PageHistories, V6AGrantedLockDoesNotTimeOutOnASoftMount) {
  KeptPages c(3, 2, 800);
  c.overwriteAndCrash('b');
  EXPECT_EQ(c.get(c.lock(1, LockKind::READ)), Errno::OK);
}

TEST(PageHistories, V7AnEvictedHolderHasWrittenWithoutACommit) {
  for (uint32_t members : {1, 3}) {
    KeptPages c(members);
    c.overwriteAndCrash('b');
    EXPECT_EQ(c.readCached(), c.all('b'));
    c.expectStored('b');
  }
}

TEST(PageHistories, V7AnAppendAtAStaleEndExposesNoPadding) {
  // The test acts as the appending thread, which stalls after it has chosen its offset.
  KeptPages c(1);
  auto appender = c.get<Outcome<Vfs::Opened>>(c.cached().open({c.vfs(0), 0}, O_RDWR))->handle;
  auto inodeLock = c.get<kj::Own<FifoLock::Hold>>(c.cached().lock());
  auto staleEnd = c.cached().size();
  ASSERT_EQ(staleEnd, KeptPages::kBytes);

  ASSERT_TRUE(c.get(c.vfs(1).setattr(c.ino, {.size = true, .to = {.size = 2}}, nullptr, {})).ok());
  ASSERT_EQ(c.readCached(), "aa");  // the rest of that page is zeros
  ASSERT_EQ(c.cached().size(), 2U);

  auto data = kj::heapArray<kj::byte>({'b', 'b'});
  ASSERT_TRUE(
      c.get(c.vfs(0).write(appender, staleEnd, kj::mv(data), {.append = true}, nullptr)).ok());
  c.cached().store(staleEnd + 1, staleEnd + 2, nullptr);  // only raises the size
  inodeLock = nullptr;
  EXPECT_EQ(*c.get<Outcome<std::string>>(c.cached().splice({c.vfs(0), c.reader}, 0, 8)), "aabb");
}

TEST(PageHistories, AStatThatReturnsLongAfterAFailoverRevivesNoOldSize) {
  // The test acts as the thread in stat(2), which stalls before the kernel has taken the reply.
  KeptPages c(3);
  auto asked = c.client(0).kernel->traits().attrVersion;
  auto reply = *c.get(c.vfs(0).getattr(c.ino));
  auto timeoutMs = c.vfs(0).timeoutMs(reply);
  ASSERT_GT(timeoutMs, 0U);
  c.vfs(0).timeoutGiven(c.ino);
  c.pass(timeoutMs + 2000);  // by the mount's clock it is long over

  c.changeLeader();
  ASSERT_EQ(c.write(1, c.writer, c.all('a') + "more"), Errno::OK);
  c.commit();
  ASSERT_TRUE(c.done(100, c.cached().accept(reply, timeoutMs, asked)));
  EXPECT_EQ(c.get<Outcome<Attr>>(c.cached().stat({c.vfs(0), 0}))->size, KeptPages::kBytes + 4);
}

TEST(PageHistories, V13AnUnchangedFileIsNotFetchedAgain) {
  using Stop = KeptPages::Stop;
  KeptPages c(3);
  EXPECT_TRUE(c.isKept('a'));
  for (auto how : {Stop::PLANNED, Stop::KILL, Stop::POWER_CUT}) {
    c.changeLeader(how);
    EXPECT_TRUE(c.isKept('a'));
  }
  c.save(2, "other");
  c.killClient(2);
  c.killNames();
  c.startNames();
  c.pass(10'000);
  EXPECT_TRUE(c.isKept('a'));
}

TEST(PageHistories, V13WhatIsReadRightAfterTheWritersUnmountStays) {
  KeptPages c(3);
  c.overwrite('b');
  ASSERT_EQ(c.get(c.vfs(1).release(c.writer)), Errno::OK);
  ASSERT_TRUE(c.done(10'000, c.vfs(1).detach()));
  c.killClient(1);
  EXPECT_FALSE(c.isKept('b'));
  c.pass(1000);
  EXPECT_EQ(c.readCached(), c.all('b'));  // a reader that had the file open may fetch it twice
  c.changeLeader(KeptPages::Stop::PLANNED);
  EXPECT_TRUE(c.isKept('b'));
}

TEST(PageHistories, V13AnOverwriteIsSeenAlthoughTheMtimeWasSetBack) {
  KeptPages c(3);
  c.overwriteKeepingMtime('b');
  c.expectStored('b');
  c.outlastRecords();
  c.changeLeader();
  EXPECT_EQ(c.readCached(), c.all('b'));
}

TEST(PageHistories, V13AHolderWritesOnUnderTheNextLeader) {
  KeptPages c(3);
  c.overwrite('b');
  ASSERT_TRUE(c.get<Outcome<Attr>>(c.cached().stat({c.vfs(0), 0})).ok());  // a report (G15)
  c.changeLeader();
  c.overwrite('c');
  EXPECT_EQ(c.readCached(), c.all('c'));
}

TEST(PageHistories, V13TheReaderHasMissedAnEviction) {
  KeptPages c(3);
  c.overwriteAndCrash('b');
  c.expectStored('b');
  c.outlastRecords();
  c.changeLeader();
  EXPECT_EQ(c.readCached(), c.all('b'));
}

TEST(PageHistories, V13TheNextLeaderEvictsAHolderThatHasWrittenWithoutACommit) {
  KeptPages c(3);
  c.overwriteAndCrash('b');
  c.changeLeader();
  EXPECT_EQ(c.readCached(), c.all('b'));
}

TEST(PageHistories, V13AGrantUnderALingeringRecordIsNotLogged) {
  KeptPages c(3);
  c.overwrite('b');
  EXPECT_EQ(c.readCached(), c.all('b'));
  c.overwriteAndCrash('c');
  c.changeLeader();
  EXPECT_EQ(c.readCached(), c.all('c'));
}

TEST(PageHistories, V13EachTermHasItsOwnCounts) {
  // Each leader's first version of the file stands for other bytes.
  KeptPages c(3);
  for (char byte : {'b', 'c', 'd'}) {
    c.overwrite(byte);
    c.changeLeader();
    EXPECT_EQ(c.readCached(), c.all(byte));
    c.outlastRecords();
  }
}

TEST(PageHistories, V13TwoLeadersStoreDifferentCountsForTheSameCalls) {
  // Each leader starts without a holder, so only its term tells its version from the last one's.
  KeptPages c(3);
  for (char byte : {'b', 'c', 'd'}) {
    c.changeLeader();
    c.overwriteAndCache(byte);
  }
}

TEST(PageHistories, V13ASingleNameServerProvesNothing) {
  KeptPages c(1);
  c.overwriteAndCrash('b');
  c.changeLeader(KeptPages::Stop::POWER_CUT);
  EXPECT_EQ(c.readCached(), c.all('b'));
}

TEST(PageHistories, V13AGroupGrowsFromOneWhileALeaseIsHeld) {
  KeptPages c(1);
  c.overwriteAndCrash('b');
  c.startClient(1);
  c.addName();
  c.addName();
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  c.pass(1000);
  c.changeLeader();
  EXPECT_EQ(c.readCached(), c.all('b'));
  c.outlastRecords();
  c.changeLeader();
  EXPECT_TRUE(c.isKept('b'));
}

TEST(PageHistories, V13ANewerDiskIsGivenUp) {
  KeptPages c(3, 1);
  auto& disk = c.machineOf(c.storeName(0)).disk;
  c.killStore(0);
  auto copy = disk.copy();
  c.startStore(0);
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  c.overwriteAndCache('b');
  c.powerCutStore(0);
  disk.putBack(copy);
  c.startStore(0);
  c.pass(30'000);
  ASSERT_EQ(c.get<Errno>(c.commands.giveUpDisk(c.storeName(0))), Errno::OK);
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  c.changeLeader();
  EXPECT_EQ(c.readCached(), c.all('a'));
  c.expectStored('a');
}

}  // namespace
}  // namespace dfs
