// StoreCommitter with a log and a store on a simulated disk. The tests append and apply the entries themselves.

#include "nameserver/raft/store_committer.h"

#include "tests/sim/world/world.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

struct StoreCommitterTest : testing::Test {
  static constexpr RaftLogOptions kLog{16 << 10, 2};
  static constexpr StoreCommitter::Options kOptions{.commitBytes = 16 << 10,
                                                    .commitMs = 1000,
                                                    .reserveBytes = 1 << 20,
                                                    .retainBytes = 4 * kLog.segmentBytes,
                                                    .entryBytesMax = 4 << 10};

  StoreCommitterTest() { retention.lead({}); }
  ~StoreCommitterTest() noexcept override {}

  static kj::Array<kj::byte> filler(size_t bytes) {
    return kj::heapArray(asBytes(std::string(bytes, 'x')));
  }
  kj::Own<RaftLog> newLog() {
    RaftLog::create(process->env, kLog, {1, RecordType::CHANGE, filler(40)}).wait(world.scope);
    auto opened = RaftLog::open(process->env, kLog, 0).wait(world.scope);
    return kj::mv(KJ_ASSERT_NONNULL(opened));
  }
  void apply(size_t storeBytes = 1) {
    // One entry, which is not synced.
    log->makeRoom().wait(world.scope);
    auto entries = kj::arr(LogEntry{1, RecordType::COMMAND, filler(kOptions.entryBytesMax)});
    KJ_ASSERT(world.wait(log->append(kj::mv(entries), false)) == Errno::OK);
    kv->put(KvTable(0), asBytes(std::to_string(log->lastIndex())), filler(storeBytes));
    committer.applied(log->lastIndex());
  }
  void growLogAndCommit(uint64_t segments) {
    while (log->bytes() < segments * kLog.segmentBytes) apply();
    world.wait(committer.flush());
  }
  bool allCommitted() {
    world.wait(committer.idle());
    return committer.durableIndex() == log->lastIndex() && kv->uncommittedBytes() == 0;
  }

  SimWorld world{1};
  SimDisk& disk = world.machine("ns").disk;
  kj::Own<SimProcess> process = world.machine("ns").process("/data");
  kj::Own<Kv> kv = world.wait(process->env.disk.openKv("store"));
  kj::Own<RaftLog> log = newLog();
  LogRetention retention;
  StoreCommitter committer{process->env, *kv, *log, retention, kOptions, 1};
};

TEST_F(StoreCommitterTest, CommitsByTimeAndBySize) {
  apply(kOptions.commitBytes / 2);
  auto tick = committer.tick();
  world.pass(kOptions.commitMs - 1);
  EXPECT_FALSE(allCommitted());
  kj::mv(tick).wait(world.scope);
  EXPECT_TRUE(allCommitted());
  apply(kOptions.commitBytes);
  EXPECT_TRUE(allCommitted());
}

TEST_F(StoreCommitterTest, SyncsTheLogBeforeTheStore) {
  apply();
  ASSERT_LT(log->syncedIndex(), log->lastIndex());
  auto flushed = committer.flush();
  EXPECT_TRUE(committer.awaitsLogSync());
  EXPECT_GT(kv->uncommittedBytes(), 0u);
  world.wait(kj::mv(flushed));
  EXPECT_FALSE(committer.awaitsLogSync());
  EXPECT_EQ(log->syncedIndex(), log->lastIndex());
}

TEST_F(StoreCommitterTest, ACommitThatWaitsForTheLogTakesNoPartOfAnEntry) {
  apply();
  auto flushed = committer.flush();
  kv->put(KvTable(0), asBytes(std::string("part")), filler(1));
  committer.abandon();
  world.pass(kOptions.commitMs);
  EXPECT_GT(kv->uncommittedBytes(), 0u);
  EXPECT_EQ(committer.durableIndex(), 1u);
}

TEST_F(StoreCommitterTest, CompactsTheLogOnlyAfterASuccessfulCommit) {
  auto compacted = committer.nextCompaction();
  disk.refuseCommits(true);
  growLogAndCommit(3);
  EXPECT_EQ(log->firstIndex(), 1u);
  EXPECT_FALSE(compacted.poll(world.scope));
  EXPECT_TRUE(committer.lowOnSpace());

  disk.refuseCommits(false);
  apply(kOptions.commitBytes);
  EXPECT_FALSE(allCommitted()) << "the retry comes by time, not by size";
  committer.tick().wait(world.scope);
  EXPECT_EQ(log->bytes(), kLog.segmentBytes);
  EXPECT_TRUE(compacted.poll(world.scope));
  EXPECT_FALSE(committer.lowOnSpace());
}

TEST_F(StoreCommitterTest, RetainsALimitedLogForALaggingMemberAndMoreAfterASnapshot) {
  retention.lead({{2, 1}});
  growLogAndCommit(6);
  EXPECT_EQ(log->bytes(), kOptions.retainBytes);
  retention.snapshotTaken(2, log->firstIndex(), process->env.clock.bootMs());
  growLogAndCommit(6);
  EXPECT_EQ(log->bytes(), 6 * kLog.segmentBytes);
}

TEST_F(StoreCommitterTest, AFollowerRetainsWhatTheLeaderRetains) {
  retention.stopLeading();
  growLogAndCommit(3);
  EXPECT_EQ(log->firstIndex(), 1u);
  retention.follow(log->lastIndex());
  growLogAndCommit(4);
  EXPECT_EQ(log->bytes(), 2 * kLog.segmentBytes);
}

TEST_F(StoreCommitterTest, BelowTheReserveCommitsAreSmallAndNothingIsRetained) {
  retention.lead({{2, 1}});
  growLogAndCommit(3);
  disk.setCapacity(disk.usedBytes() + kOptions.reserveBytes / 2);
  EXPECT_TRUE(committer.lowOnSpace());
  EXPECT_EQ(committer.freeBytes(), kOptions.reserveBytes / 2);
  apply(kOptions.commitBytes / 8);
  EXPECT_TRUE(allCommitted());
  EXPECT_EQ(log->bytes(), kLog.segmentBytes);
}

TEST_F(StoreCommitterTest, CommitsToMakeLogRoomOnlyOnAFullDisk) {
  apply();
  committer.makeLogRoom(1).wait(world.scope);
  EXPECT_FALSE(allCommitted());
  disk.setCapacity(disk.usedBytes());
  while (log->hasRoom(kOptions.entryBytesMax, 0)) apply();
  committer.makeLogRoom(1).wait(world.scope);
  EXPECT_TRUE(log->hasRoom(kOptions.entryBytesMax, 1));
}

TEST_F(StoreCommitterTest, AFailedCommitIsReportedAndFinal) {
  auto compacted = committer.nextCompaction();
  apply();
  disk.failSyncs(true);
  EXPECT_THROW(world.wait(committer.flush()), kj::Exception);
  ASSERT_TRUE(compacted.poll(world.scope));
  EXPECT_THROW(world.wait(kj::mv(compacted)), kj::Exception);
  disk.failSyncs(false);
  EXPECT_THROW(world.wait(committer.flush()), kj::Exception);
  EXPECT_EQ(committer.durableIndex(), 1u);
}

}  // namespace
}  // namespace dfs
