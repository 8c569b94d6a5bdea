// Walks over many inodes, and stats beside a busy writer: they are cheap, and see every change.

#include "common/posix/xattr.h"
#include "tests/sim/cold_history.h"

namespace dfs {
namespace {

struct MetadataCosts : ColdHistory {
  using ColdHistory::ColdHistory;

  Task<bool> makeFiles(uint32_t count) {
    for (uint32_t i = 0; i < count; ++i) {
      auto made =
          co_await vfs(0).mknod(home, std::to_string(i), schema::Kind::FILE, 0644, 0, Caller());
      files.push_back(made->ino);
    }
    co_return true;
  }
  void fill(uint32_t count) {
    get<bool>(makeFiles(count));
    forgetEverything();
  }
  Errno setXattr(uint32_t i, const std::string& name, const std::string& value) {
    return get(vfs(i).setxattr(files[0], name, kj::heapArray<kj::byte>(asBytes(value)),
                               Vfs::Replace::EITHER, {}));
  }
  std::string xattr(uint32_t i, const std::string& name) {
    EXPECT_TRUE(get(vfs(i).getattr(files[0])).ok());
    auto value = get(vfs(i).getxattr(files[0], name));
    return value.ok() ? textOf(*value) : "none";
  }
  size_t xattrCount(uint32_t i, uint32_t uid) {
    return get(vfs(i).listxattr(files[0], user(uid)))->size();
  }
  static Caller user(uint32_t uid) {
    Caller caller;
    caller.uid = caller.gid = uid;
    return caller;
  }
  kj::Promise<Outcome<Attr>> chgrp(uint32_t i, InodeId ino, uint32_t gid, uint32_t uid = 0) {
    SetAttr set;
    set.gid = true;
    set.to.gid = gid;
    return vfs(i).setattr(ino, set, nullptr, user(uid));
  }
  Task<uint64_t> walk(uint32_t i, uint32_t gid, bool changes) {
    // Sets or expects that group. Returns the number of RPCs.
    auto before = nameCalls(i);
    for (size_t n = 0; n < files.size(); ++n) {
      auto attr = co_await vfs(i).lookup(home, std::to_string(n));
      if (changes) attr = co_await chgrp(i, attr->ino, gid);
      EXPECT_EQ(attr->gid, gid);
    }
    co_return nameCalls(i) - before;
  }

  std::vector<InodeId> files;
};

TEST(MetadataCosts, M9ExtendedAttributesAreCachedUntilAnybodyChangesThem) {
  MetadataCosts c;
  c.fill(1);
  ASSERT_EQ(c.setXattr(0, "trusted.t", "root's"), Errno::OK);
  for (uint32_t writer : {0, 1, 0}) {
    ASSERT_EQ(c.setXattr(writer, "user.a", std::to_string(writer)), Errno::OK);
    uint64_t before = 0;
    for (int round = 0; round < 2; ++round) {
      before = c.nameCalls(1);
      EXPECT_EQ(c.xattr(1, "user.a"), std::to_string(writer));
      EXPECT_EQ(c.xattr(1, "user.b"), "none");
      EXPECT_EQ(c.xattrCount(1, 0), 2U);
      EXPECT_EQ(c.xattrCount(1, 1000), 1U);
    }
    EXPECT_EQ(c.nameCalls(1), before);
  }
  ASSERT_EQ(c.setXattr(0, "user.b", ""), Errno::OK);
  EXPECT_EQ(c.xattr(1, "user.b"), "");
  EXPECT_EQ(c.xattrCount(1, 0), 3U);
}

TEST(MetadataCosts, M9AQueuedChangeOfTheOwnerEndsACachedCapability) {
  MetadataCosts c;
  c.fill(10);
  std::string name(kCapabilityName);
  ASSERT_EQ(c.setXattr(1, name, "x"), Errno::OK);
  c.get<uint64_t>(c.walk(1, 50, true));
  ASSERT_EQ(c.setXattr(1, name, "y"), Errno::OK);
  EXPECT_EQ(c.xattr(1, name), "y");
  EXPECT_EQ(c.get<uint64_t>(c.walk(1, 51, true)), 0U);
  EXPECT_EQ(c.xattr(1, name), "none");
}

TEST(MetadataCosts, M9NoExtendedAttributeOutlastsALeaderOrASession) {
  MetadataCosts c(3);
  c.get<bool>(c.makeFiles(1));
  for (uint64_t awayMs : {0, 70'000}) {
    ASSERT_EQ(c.setXattr(0, "user.a", "old"), Errno::OK);
    EXPECT_EQ(c.xattr(1, "user.a"), "old");
    c.isolate(c.clientName(1));
    if (awayMs == 0) c.killName(c.leader().value());
    c.pass(awayMs);
    ASSERT_EQ(c.setXattr(0, "user.a", "new"), Errno::OK);
    auto asked = c.vfs(1).getxattr(c.files[0], "user.a");
    c.unisolate(c.clientName(1));
    EXPECT_EQ(textOf(*c.get(kj::mv(asked))), "new");
    c.pass(3'000);
  }
}

TEST(MetadataCosts, D6ARunOfSetattrsIsBatchedAndSeenAtOnce) {
  MetadataCosts c;
  c.fill(1'100);
  EXPECT_LE(c.get<uint64_t>(c.walk(1, 0, false)), 45U);
  EXPECT_LE(c.get<uint64_t>(c.walk(1, 50, true)), 50U);
  EXPECT_EQ(c.get(c.chgrp(1, c.files.back(), 1000, 1000)).err(), Errno::PERM);
  ASSERT_TRUE(c.get(c.chgrp(1, c.files.back(), 51)).ok());
  EXPECT_EQ(c.get(c.vfs(0).getattr(c.files.back()))->gid, 51U);
  c.files.pop_back();
  EXPECT_LE(c.get<uint64_t>(c.walk(0, 50, false)), 45U);
}

TEST(MetadataCosts, D6QueuedSetattrsSurviveTheNameServerAndTheSession) {
  for (bool losesSession : {false, true}) {
    MetadataCosts c;
    c.fill(40);
    EXPECT_LE(c.get<uint64_t>(c.walk(1, 50, true)), 15U);
    c.isolate(c.clientName(1));
    if (losesSession) {
      ASSERT_TRUE(c.get(c.vfs(0).getattr(c.home)).ok());
    } else {
      c.killNames();
      c.startNames();
    }
    c.unisolate(c.clientName(1));
    EXPECT_EQ(c.get(c.vfs(1).fsync(c.home, false)), Errno::OK);
    c.get<uint64_t>(c.walk(0, 50, false));
  }
}

struct BusyWriter : MetadataCosts {
  // Client 0 writes a synced file through its kernel, to a disk that needs seconds for everything.
  static constexpr uint64_t kBytes = 1U << 20;

  BusyWriter() {
    get<bool>(makeFiles(1));
    for (uint32_t i = 0; i < 2; ++i)
      EXPECT_TRUE(get<Outcome<Attr>>(client(i).kernel->lookup(vfs(i), home, "0")).ok());
    handle = get<Outcome<Vfs::Opened>>(inode(0).open({vfs(0), 0}, O_RDWR))->handle;
    put(0, std::string(kBytes, 'a'));
    EXPECT_EQ(get(vfs(0).fsync(files[0], false)), Errno::OK);
    pass(1'000);
    machineOf(storeName(0)).disk.setDelayUs(700'000, 700'000, 1'500'000, 1'500'000);
  }
  InodeModel& inode(uint32_t i) { return client(i).kernel->inode(files[0]); }
  kj::Promise<Outcome<uint32_t>> putting(uint64_t offset, std::string text) {
    return inode(0).write({vfs(0), handle, false, 7}, offset, kj::mv(text), false);
  }
  void put(uint64_t offset, std::string text) {
    EXPECT_TRUE(get(putting(offset, kj::mv(text))).ok());
  }
  Attr list(uint32_t i, uint64_t ms = 100) {
    // As `ls -l`, each step within that time.
    auto directory = *get(vfs(i).opendir(home), ms);
    EXPECT_TRUE(get(vfs(i).readdir(home, directory, 0, 10, true), ms).ok());
    vfs(i).releasedir(directory);
    EXPECT_TRUE(get(vfs(i).lookup(home, "0", true), ms).ok());
    inode(i).expireAttributes();
    return *get<Outcome<Attr>>(inode(i).stat({vfs(i), 0, false, 8}), ms);
  }
  std::string readElsewhere() {
    // As through a mapping: only the open asks for attributes.
    auto opened = get<Outcome<Vfs::Opened>>(inode(1).open({vfs(1), 0}, O_RDONLY))->handle;
    auto text = *get<Outcome<std::string>>(inode(1).splice({vfs(1), opened}, 0, 2));
    EXPECT_EQ(get(vfs(1).release(opened)), Errno::OK);
    return text;
  }

  FileHandle handle = 0;
};

TEST(MetadataCosts, G15NoMountWaitsForOverwritesOrTheirFlush) {
  BusyWriter c;
  Attr last;
  for (uint64_t i = 0; i < 20; ++i) {
    c.put(i * 7 % 20 * 8192, std::string(4096, 'b'));
    auto here = c.list(0), there = c.list(1);
    EXPECT_GT(here.mtime, last.mtime);
    EXPECT_EQ(there.mtime, here.mtime);
    EXPECT_EQ(there.ctime, here.ctime);
    EXPECT_EQ(there.size, c.kBytes);
    last = there;
    c.pass(400);
  }
  ASSERT_EQ(c.get(c.vfs(1).fsync(c.files[0], false), 600'000), Errno::OK);
  EXPECT_EQ(c.list(1).mtime, last.mtime);
  EXPECT_EQ(c.list(1).ctime, last.ctime);
}

TEST(MetadataCosts, G15AReportEndsCachedPagesAndFollowsQueuedChanges) {
  BusyWriter c;
  EXPECT_EQ(c.readElsewhere(), "aa");
  c.pass(1'000);
  c.put(0, "b");
  c.list(0);
  c.list(1);
  EXPECT_EQ(c.readElsewhere(), "ba");
  c.put(0, "c");
  ASSERT_TRUE(c.get(c.chgrp(0, c.files[0], 50)).ok());
  EXPECT_EQ(c.list(1).gid, 50U);
}

TEST(MetadataCosts, G15AFilledHoleCountsBeforeItIsStored) {
  BusyWriter c;
  c.put(3ULL * kBlockBytes, "z");
  ASSERT_EQ(c.get(c.vfs(0).fsync(c.files[0], false)), Errno::OK);
  auto expected = c.list(0).allocated + 4096;
  c.put(kBlockBytes, std::string(4096, 'b'));
  EXPECT_EQ(c.list(0).allocated, expected);
  EXPECT_EQ(c.list(1).allocated, expected);
}

TEST(MetadataCosts, G15AnUnreachableWriterIsEvicted) {
  BusyWriter c;
  c.put(0, "b");
  c.isolate(c.clientName(0));
  EXPECT_EQ(c.list(1, 30'000).size, c.kBytes);
}

TEST(MetadataCosts, V1AStatPassesAStreamWhoseWriterIsBlocked) {
  BusyWriter c;
  c.list(0);  // the first after a grant invalidates pages, and waits for a blocked write's
  for (uint64_t size = c.kBytes;; size += c.kBytes) {
    auto write = c.putting(size, std::string(c.kBytes, 'b')).eagerlyEvaluate(nullptr);
    c.pass(25);
    if (write.poll(c.world.scope)) continue;
    auto seen = c.list(0).size;
    EXPECT_GE(seen, size);
    EXPECT_GE(c.inode(0).size(), seen);
    break;
  }
}

TEST(MetadataCosts, Y1AnotherMountSeesOnlyASyncedSize) {
  BusyWriter c;
  c.put(c.kBytes, "b");
  EXPECT_EQ(c.list(0).size, c.kBytes + 1);
  EXPECT_EQ(c.list(1, 60'000).size, c.kBytes + 1);
  c.machineOf(c.storeName(0)).disk.setDelayUs(5, 60, 100, 3'000);
  c.restartAfterPowerCut();
  EXPECT_EQ(c.get(c.vfs(1).lookup(c.home, "0"))->size, c.kBytes + 1);
}

}  // namespace
}  // namespace dfs
