// Mirrors, backup jobs and snapshot differences in the state machine.

#include "nameserver/meta/features.h"
#include "nameserver/meta/quotas/quota.h"
#include "nameserver/meta/snapshots/offsite_table.h"
#include "tests/support/nameserver/test_world.h"

#include <kj/encoding.h>

namespace dfs {
namespace {

struct OffsiteWorld : TestWorld {
  static constexpr uint64_t kReceiver = 50, kOther = 51;

  explicit OffsiteWorld(uint32_t format = kNameStoreFormat) : TestWorld(format) {
    storage();
    startSession(kReceiver);
    startSession(kOther);
    top = mkdir(kRoot, "top").ino;
  }
  template <typename Fill> Errno change(uint64_t session, Fill fill) {
    auto fillCommand = [&](auto d) {
      d.initChangeOffsite().setSession(session);
      fill(d.getChangeOffsite());
    };
    return run(fillCommand).err;
  }
  Errno seal(uint64_t directory, uint64_t id = 1) {
    MirrorInfo mirror{.directory = InodeId(directory), .id = id, .everySec = 60, .keep = 1};
    return change(kReceiver, [&](auto to) { toWire(mirror, to.initAddMirror()); });
  }
  Errno claim(uint64_t session) {
    return change(session, [this](auto to) { to.setClaimMirror(top); });
  }
  uint64_t snapshot(const char* name) {
    auto fill = [&](auto d) {
      d.initChangeSnapshots().setDirectory(top);
      d.getChangeSnapshots().initCreate().setName(bytesOf(name));
    };
    return run(fill).count;
  }
  std::string stored(meta::SnapshotKey section) {
    return kj::encodeHex(q.store().from(meta::Table::SNAPSHOT, meta::key(section))->value()).cStr();
  }

  uint64_t top = 0;
};

TEST(Offsite, RecordsKeepTheirBytes) {
  OffsiteWorld w;
  auto store = w.q.store();
  meta::putMirror(store, {InodeId(1),
                          2,
                          "s",
                          3,
                          4,
                          5,
                          {6, 7},
                          true,
                          false,
                          8,
                          {9, 10},
                          {11, 12},
                          "e",
                          "c",
                          SessionId(13)});
  EXPECT_EQ(w.stored(meta::SnapshotKey::MIRROR),
            "01"
            "0200000000000000"
            "010073"
            "03000000"
            "04000000"
            "0500000000000000"
            "060000000000000007000000"
            "01"
            "00"
            "0800000000000000"
            "09000000000000000a000000"
            "0b000000000000000c000000"
            "010065"
            "010063"
            "0d00000000000000");
  meta::putBackupJob(store, {InodeId(1), "n", 2, {3, 4}, {5, 6}, 7});
  EXPECT_EQ(w.stored(meta::SnapshotKey::BACKUP_JOB),
            "01"
            "01006e"
            "02000000"
            "030000000000000004000000"
            "050000000000000006000000"
            "07000000");
}

TEST(Offsite, NeedsItsFormat) {
  OffsiteWorld w(firstFormatWith(Feature::MIRRORS) - 1);
  EXPECT_EQ(w.seal(w.top), Errno::NOT_SUP);
}

TEST(Offsite, MirrorsDoNotNest) {
  OffsiteWorld w;
  auto inner = w.mkdir(w.top, "inner").ino, innermost = w.mkdir(inner, "innermost").ino;
  EXPECT_EQ(w.seal(w.kRoot), Errno::PERM);
  ASSERT_EQ(w.seal(inner), Errno::OK);
  EXPECT_EQ(w.seal(inner), Errno::OK) << "a retry";
  for (auto directory : {w.top, inner, innermost}) EXPECT_EQ(w.seal(directory, 2), Errno::EXIST);
}

TEST(Offsite, OnlyTheReceiverChangesAMirrorAndOnlyWhileItsSessionLasts) {
  OffsiteWorld w;
  auto file = w.create(w.top, "f").ino, outside = w.create(w.kRoot, "outside").ino;
  ASSERT_EQ(w.seal(w.top), Errno::OK);
  EXPECT_EQ(w.claim(w.kOther), Errno::BUSY);
  w.client = w.kOther;
  for (auto err : {w.create(w.top, "new").err, w.link(outside, w.top, "in").err,
                   w.chmod(file, 0).err, w.chmod(w.top, 0).err, w.truncate(file, 1).err,
                   w.xattr(file, "user.x", "y").err, w.publish(file, 1, {}).err,
                   w.punch(file, 0, 1).err, w.rename(w.kRoot, "outside", w.top, "f").err})
    EXPECT_EQ(err, Errno::RO_FS);
  EXPECT_EQ(w.rmdir(w.kRoot, "top").err, Errno::BUSY);
  w.client = w.kReceiver;
  EXPECT_EQ(w.chmod(file, 0).err, Errno::OK);
  w.client = 0;
  w.endSession(w.kReceiver);
  EXPECT_EQ(w.claim(w.kReceiver), Errno::STALE);
  EXPECT_EQ(w.claim(w.kOther), Errno::OK);
}

TEST(Offsite, QuotasInsideAMirrorAreSuspended) {
  OffsiteWorld w;
  auto home = w.mkdir(w.top, "home").ino;
  w.run([&](auto d) {
    d.initSetQuota().setDirectory(home);
    toWire(Usage{0, 1}, d.getSetQuota().initLimit());
  });
  ASSERT_EQ(w.seal(w.top), Errno::OK);
  w.client = w.kReceiver;
  for (auto name : {"a", "b"}) EXPECT_EQ(w.create(home, name).err, Errno::OK);
  w.client = 0;
  ASSERT_EQ(w.change(w.kReceiver, [&](auto to) { to.setRemoveMirror(w.top); }), Errno::OK);
  EXPECT_EQ(w.create(home, "c").err, Errno::QUOTA);
}

TEST(Offsite, ABackupJobEndsWithItsDirectory) {
  OffsiteWorld w;
  BackupJob job{.directory = InodeId(w.top), .name = "usb", .overdueSec = 60};
  ASSERT_EQ(w.change(w.kOther, [&](auto to) { toWire(job, to.initPutBackupJob()); }), Errno::OK);
  auto store = w.q.store();
  EXPECT_EQ(meta::backupJobsOn(store, InodeId()).size(), 1U);
  ASSERT_EQ(w.rmdir(w.kRoot, "top").err, Errno::OK);
  EXPECT_EQ(meta::backupJobsOn(store, InodeId()).size(), 0U);
}

TEST(SnapshotDiff, FindsRowsThatATruncationHasKilledWithoutTouchingThem) {
  OffsiteWorld w;
  w.watch = false;
  constexpr uint64_t kBlocks = kRowsPerTrim + 100, kSize = kBlocks * TestWorld::kTestBlockBytes;
  auto file = w.create(w.top, "f").ino;
  auto block = w.allot(w.kOther, 0, 7, kBlocks).firsts.at(0);
  for (uint64_t i = 0; i < kBlocks; ++i)
    w.publish(file, kSize, {{i, BlockId(block + i), TestWorld::kTestBlockBytes, false}});
  auto before = w.snapshot("before");
  w.truncate(file, 0);
  w.truncate(file, kSize);
  auto after = w.snapshot("after");
  for (auto [from, to] : {std::pair(before, after), std::pair(after, before)}) {
    capnp::MallocMessageBuilder question;
    auto query = question.initRoot<schema::DiffQuery>();
    query.setDirectory(w.top);
    query.setFrom(from);
    query.setTo(to);
    query.setPart(schema::DiffQuery::Part::BLOCKS);
    query.setIno(file);
    uint64_t count = 0;
    for (bool more = true; more;) {
      capnp::MallocMessageBuilder answer;
      auto page = answer.initRoot<schema::DiffPage>();
      ASSERT_EQ(w.q.diff(std::nullopt, query, page), Errno::OK);
      count += page.getBlocks().size();
      more = page.hasNext();
      query.setCursor(page.getNext());
    }
    EXPECT_EQ(count, kBlocks);
  }
}

}  // namespace
}  // namespace dfs
