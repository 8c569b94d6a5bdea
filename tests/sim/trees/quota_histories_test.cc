// Quotas under write-back, with several clients and with faults (Q).

#include "fuse-client/vfs/quotas.h"
#include "tests/sim/group_history.h"
#include "tests/sim/restricted_history.h"

namespace dfs {
namespace {

constexpr uint64_t kQuotaBytes = 4U << 20;
constexpr uint32_t kChunkBytes = 32U << 10;

Task<uint64_t> fillQuota(History& c, uint32_t i, InodeId directory, std::string name,
                         bool closes = true) {
  // Returns the bytes that were acknowledged before EDQUOT.
  auto made = co_await c.vfs(i).create(directory, name, 0644, O_RDWR | O_CREAT, {});
  uint64_t size = 0;
  for (; size <= 2 * kQuotaBytes; size += kChunkBytes) {
    auto data = kj::heapArray<kj::byte>(asBytes(std::string(kChunkBytes, 'x')));
    auto written = co_await c.vfs(i).write(made->opened.handle, size, kj::mv(data), {}, nullptr);
    if (written.err() == Errno::QUOTA) break;
    EXPECT_EQ(written.err(), Errno::OK);
    co_await c.world.time.timer.afterDelay(10 * kj::MILLISECONDS);
  }
  auto synced = co_await c.vfs(i).fsync(made->attr.ino, false, made->opened.handle);
  EXPECT_EQ(synced, Errno::OK);
  if (!closes) co_return size;
  co_await c.vfs(i).release(made->opened.handle);
  c.vfs(i).forget(made->attr.ino, 1);
  co_return size;
}

struct QuotaHistory : GroupHistory {
  explicit QuotaHistory(Usage limit = {kQuotaBytes}, uint32_t members = 1) : GroupHistory(members) {
    home = get(vfs(0).mkdir(kRootInode, "home", 0777, {}))->ino;
    EXPECT_EQ(get(vfs(1).quotas().set(home, limit, {})), Errno::OK);
  }
  Usage used() { return get(vfs(2).quotas().usage(home, Quotas::Freshness::CURRENT))->used; }
  uint64_t fill(uint32_t i, const char* name, bool closes = true) {
    return get<uint64_t>(fillQuota(*this, i, home, name, closes));
  }
  template <typename Work> uint64_t race(Work work, const std::function<void()>& meanwhile) {
    kj::Vector<kj::Promise<uint64_t>> all;
    for (uint32_t i = 0; i < clients(); ++i) all.add(work(i));
    meanwhile();
    uint64_t sum = 0;
    for (auto& one : all) sum += get(kj::mv(one));
    return sum;
  }
  uint64_t raceToFill(const std::function<void()>& meanwhile) {
    return race([this](uint32_t i) { return fillQuota(*this, i, home, clientName(i)); }, meanwhile);
  }
  Task<uint64_t> createMany(uint32_t i, InodeId parent, uint64_t most) {
    auto directory = co_await vfs(i).mkdir(parent, clientName(i), 0777, {});
    uint64_t count = 1;
    for (; count < most; ++count) {
      auto made = co_await vfs(i).create(directory->ino, std::to_string(count), 0644, O_RDWR, {});
      if (made.err() == Errno::QUOTA) break;
      auto written = co_await writing(i, made->opened.handle, "x");
      EXPECT_TRUE(written.ok());
      co_await vfs(i).release(made->opened.handle);
    }
    co_return count;
  }

  InodeId home;
};

TEST(QuotaHistories, Q4RacingWritersGetExactlyTheLimit) {
  QuotaHistory c;
  EXPECT_EQ(c.raceToFill([] {}), kQuotaBytes);
  EXPECT_EQ(c.used().bytes, kQuotaBytes);
  EXPECT_EQ(c.get(c.vfs(0).statfs(c.home))->bytesFree, 0U);
  for (uint32_t i = 0; i < c.clients(); ++i) c.get(c.vfs(0).unlink(c.home, c.clientName(i), {}));
  EXPECT_EQ(c.fill(1, "again"), kQuotaBytes);
}

TEST(QuotaHistories, Q4PredictedCreatesStopAtTheLimit) {
  QuotaHistory c({0, 600});
  auto made = c.race([&c](uint32_t i) { return c.createMany(i, c.home, 1000); }, [] {});
  EXPECT_EQ(c.used().inodes, made);
  EXPECT_EQ(made, 600U);
}

TEST(QuotaHistories, Q4SmallFilesStillTakeFewCalls) {
  QuotaHistory c({1U << 30, 1U << 20});
  auto before = c.nameCalls(0);
  c.get<uint64_t>(c.createMany(0, c.home, 1000));
  EXPECT_LT(c.nameCalls(0) - before, 150U);
}

TEST(QuotaHistories, Q5AFailoverLosesNoAcknowledgedWrite) {
  for (uint64_t ms : {100, 300, 450}) {
    QuotaHistory c({kQuotaBytes}, 3);
    auto written = c.raceToFill([&] {
      c.pass(ms);
      c.killName(c.leading());
    });
    EXPECT_EQ(c.used().bytes, written);
    EXPECT_GE(written, kQuotaBytes);
    EXPECT_LE(written, kQuotaBytes * 3 / 2);
  }
}

TEST(QuotaHistories, Q5AClientThatWasCutOffCommitsIntoAFullQuota) {
  QuotaHistory c;
  auto made = *c.get(c.vfs(0).create(c.home, "early", 0644, O_RDWR | O_CREAT, {}));
  ASSERT_EQ(c.write(0, made.opened.handle, "kept"), Errno::OK);
  c.isolate(c.clientName(0));
  EXPECT_EQ(c.fill(1, "all"), kQuotaBytes);
  c.unisolate(c.clientName(0));
  EXPECT_FALSE(c.lossTold(made));
  EXPECT_EQ(c.used().bytes, kQuotaBytes + 4);
}

TEST(QuotaHistories, Q3ARenameCountsMoreUnsyncedFilesThanTheRequestWindowHolds) {
  QuotaHistory c({kAnswerWindow});
  c.get<uint64_t>(c.createMany(0, kRootInode, kAnswerWindow + 200));
  auto move = [&c] { return c.get(c.vfs(0).rename(kRootInode, "client1", c.home, "in", 0, {})); };
  EXPECT_EQ(move(), Errno::QUOTA);
  c.get(c.vfs(0).quotas().set(c.home, {kQuotaBytes}, {}));
  EXPECT_EQ(move(), Errno::OK);
}

TEST(QuotaHistories, Q3OpenFilesComeUnderNewAndLoweredQuotas) {
  QuotaHistory c;
  auto made = c.makeWritten("f", "12345");
  c.get(c.vfs(1).quotas().set(kRootInode, {50}, {}));
  EXPECT_EQ(c.write(0, made.opened.handle, std::string(51, 'x')), Errno::QUOTA);
  EXPECT_EQ(c.write(0, made.opened.handle, "123456"), Errno::OK);
  c.get(c.vfs(1).quotas().set(kRootInode, {3}, {}));
  EXPECT_EQ(c.write(0, made.opened.handle, "1234567"), Errno::QUOTA);
  EXPECT_EQ(c.write(0, made.opened.handle, "over"), Errno::OK);
  c.get(c.vfs(1).quotas().set(kRootInode, {}, {}));
  EXPECT_EQ(c.write(0, made.opened.handle, std::string(51, 'x')), Errno::OK);
}

TEST(QuotaHistories, Q10ADirectoryThatMovesBetweenDefaultsObeysTheNewLimitsAtOnce) {
  for (bool limitsParent : {false, true}) {
    SCOPED_TRACE(limitsParent);
    QuotaHistory c;
    auto large = c.get(c.vfs(1).mkdir(kRootInode, "large", 0777, {}))->ino;
    auto small = c.get(c.vfs(1).mkdir(kRootInode, "small", 0777, {}))->ino;
    auto& quotas = c.vfs(1).quotas();
    auto limitTo = [&](uint64_t bytes) {
      return c.get(limitsParent ? quotas.set(small, {bytes}, {})
                                : quotas.setDefault(small, {bytes}, {}));
    };
    for (auto parent : {large, small})
      ASSERT_EQ(c.get(quotas.setDefault(parent, {kQuotaBytes}, {})), Errno::OK);
    auto move = [&] { return c.get(c.vfs(1).rename(large, "d", small, "d", 0, {})); };
    ASSERT_EQ(limitTo(4), Errno::OK);
    auto moved = c.get(c.vfs(0).mkdir(large, "d", 0777, {}))->ino;
    auto file = c.get(c.vfs(0).create(moved, "f", 0644, O_RDWR | O_CREAT, {}))->opened.handle;
    ASSERT_EQ(c.write(0, file, "12345"), Errno::OK);
    ASSERT_EQ(move(), Errno::QUOTA) << "uncommitted writes count";
    ASSERT_EQ(limitTo(50), Errno::OK);
    ASSERT_EQ(c.write(0, file, "123456"), Errno::OK);
    ASSERT_EQ(move(), Errno::OK);
    EXPECT_EQ(c.write(0, file, std::string(51, 'x')), Errno::QUOTA);
    EXPECT_EQ(c.write(0, file, std::string(50, 'x')), Errno::OK);
  }
}

TEST(QuotaHistories, Q6FilesWithoutANameCountUntilTheyAreClosed) {
  QuotaHistory c;
  EXPECT_EQ(c.fill(0, ""), kQuotaBytes);
  EXPECT_EQ(c.fill(1, "", false), kQuotaBytes);
  EXPECT_EQ(c.fill(0, "named"), 0U);
}

TEST(QuotaHistories, Q5ARestrictedClientThatReservesNothingIsStopped) {
  Restricted c;
  auto file = c.put(c.in, "f", "x");
  c.get(c.vfs(0).quotas().set(c.in, {kQuotaBytes}, {}));
  c.restrict({.path = "/in"});
  EXPECT_EQ(c.get(c.vfs(1).quotas().set(c.in, {}, {})), Errno::PERM);
  EXPECT_EQ(c.get<uint64_t>(fillQuota(c, 1, c.in, "honest")), kQuotaBytes - kChunkBytes);
  auto raw = c.raw(1);
  ASSERT_EQ(raw->acquire(file), Errno::OK);
  uint64_t blocks = 0;
  auto err = Errno::OK;
  while (err == Errno::OK && ++blocks < 200) {
    auto request = raw->server.allotRequest();
    request.setBlocks(1);
    auto answer = raw->ask(request);
    BlockId block(ChainId(answer.getRanges()[0].getChain()), answer.getRanges()[0].getFirst());
    err = raw->apply([&](What what) {
      what.initPublish().setIno(file.value);
      what.getPublish().setSize((blocks + 1) * kBlockBytes);
      toWire(RowInfo{blocks, block, kBlockBytes, false}, what.getPublish().initRows(1)[0]);
    });
  }
  EXPECT_EQ(err, Errno::QUOTA);
  EXPECT_EQ(blocks - 1, 2 * kReservedBytesMax / kBlockBytes) << "for its two sessions";
}

TEST(QuotaHistories, Q4AClientHasOneReservationInAQuotaWhicheverInodesItNames) {
  Restricted c;
  c.get(c.vfs(0).quotas().set(kRootInode, {2 * kReservedBytesMax}, {}));
  auto greedy = c.raw(1), other = c.raw(0);
  for (auto ino : {c.in, c.out, c.secret}) {
    auto request = greedy->server.reserveRequest();
    request.setQuota(ino.value);
    request.initHeld().setBytes(kReservedBytesMax);
    ASSERT_EQ(greedy->ask(request).getErr(), Errno::OK);
  }
  auto request = other->server.reserveRequest();
  request.setQuota(kRootInode.value);
  request.setNeededBytes(kQuotaBytes);
  EXPECT_EQ(other->ask(request).getGranted().getBytes(), kQuotaBytes);
}

}  // namespace
}  // namespace dfs
