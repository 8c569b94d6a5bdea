#include "nameserver/session/leases/watches.h"

#include "common/base/limits.h"
#include "tests/sim/world/world.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

constexpr SessionId kFirst(1), kSecond(2);
constexpr InodeId kFile(10), kDirectory(11);

struct Clients {
  SimWorld world{1};
  kj::Own<SimProcess> process = world.machine("names").process("/data");
  std::vector<std::pair<SessionId, std::vector<InodeId>>> told;
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> silent;
  bool answers = true;
  size_t entries = 0;
  Watches::Dropped dropped;
  std::map<SessionId, size_t> announced;
  std::map<InodeId, InodeId> directories;  // of the files with one name
  Watches watches{
      process->env,
      [this](SessionId id, uint64_t, const Watches::Drop& what) -> kj::Promise<Watches::Dropped> {
        told.push_back({id, what.inos});
        entries += what.entries.size();
        if (answers) return kj::cp(dropped);
        auto pair = kj::newPromiseAndFulfiller<void>();
        silent.push_back(kj::mv(pair.fulfiller));
        return pair.promise.then([]() { return Watches::Dropped(); });
      },
      [this](SessionId id, uint64_t,
             const std::vector<Watches::AccessTime>& times) -> kj::Promise<void> {
        announced[id] += times.size();
        if (answers) return kj::READY_NOW;
        return kj::NEVER_DONE;
      },
      [this](InodeId file) { return directories.contains(file) ? directories[file] : InodeId(); }};

  Clients() {
    watches.attached(kFirst, 1);
    watches.attached(kSecond, 1);
  }
  kj::Own<Watches::Change> change(InodeId ino, SessionId by) {
    return watches.begin({{ino, "", false}}, by);
  }
  uint64_t waitedMs(kj::Own<Watches::Change> made) {
    auto from = world.time.nowNs();
    made->forgotten().wait(world.scope);
    return (world.time.nowNs() - from) / 1'000'000;
  }
};

TEST(Watches, ADirectoryStaysWatchedWhileOnlyNamesAreDropped) {
  const InodeId directory(7), other(8);
  Clients c;
  ASSERT_TRUE(c.watches.mayKeep(kSecond, directory) && c.watches.mayKeep(kSecond, other));
  c.waitedMs(c.watches.begin({{directory, "name"}}, kFirst));
  EXPECT_EQ(c.entries, 1U);
  EXPECT_TRUE(c.watches.watchedBy(kSecond, directory));
  c.dropped = {directory, other};
  c.waitedMs(c.watches.begin({{directory, "name"}}, kFirst));
  EXPECT_FALSE(c.watches.watchedBy(kSecond, directory));
  EXPECT_TRUE(c.watches.watchedBy(kSecond, other));
}

TEST(Watches, WhoWasToldForgetsFirstAndWhoChangesItDoesSoItself) {
  Clients c;
  EXPECT_FALSE(c.change(kFile, kFirst)->waits());
  EXPECT_TRUE(c.watches.mayKeep(kFirst, kFile));
  EXPECT_TRUE(c.watches.mayKeep(kSecond, kFile));
  c.answers = false;
  auto change = c.change(kFile, kFirst);
  auto forgotten = change->forgotten().eagerlyEvaluate(nullptr);
  EXPECT_FALSE(forgotten.poll(c.world.scope));
  EXPECT_FALSE(c.watches.mayKeep(kFirst, kFile));
  ASSERT_EQ(c.told.size(), 1u);
  EXPECT_EQ(c.told[0].first, kSecond);
  c.silent[0]->fulfill();
  EXPECT_TRUE(forgotten.poll(c.world.scope));
  EXPECT_FALSE(c.watches.mayKeep(kSecond, kFile));
  change = nullptr;
  EXPECT_TRUE(c.watches.mayKeep(kSecond, kFile));
}

TEST(Watches, M8ADirectoryStandsForAnyNumberOfFiles) {
  Clients c;
  c.directories[kFile] = kDirectory;
  ASSERT_TRUE(c.watches.mayKeepFile(kSecond, kFile));
  c.watches.watchFilesOf(kSecond, kDirectory);
  ASSERT_TRUE(c.watches.mayKeepFile(kSecond, kFile));
  for (uint64_t i = 100; i < 2 * kWatchesMax; ++i)
    ASSERT_TRUE(c.watches.mayKeepFile(kSecond, InodeId(i), kDirectory));
  EXPECT_EQ(c.watches.size(), 1U);
  EXPECT_TRUE(c.told.empty());
  EXPECT_TRUE(c.watches.watchedByOther(kFirst, kFile));
  c.waitedMs(c.change(kFile, kFirst));
  ASSERT_EQ(c.told.size(), 1U);
  EXPECT_EQ(c.told[0].second, std::vector{kFile});
  EXPECT_FALSE(c.watches.watchedByOther(kFirst, kFile));
  EXPECT_FALSE(c.change(kFile, kFirst)->waits());
  ASSERT_TRUE(c.watches.mayKeepFile(kSecond, kFile));
  EXPECT_TRUE(c.change(kFile, kFirst)->waits());
}

TEST(Watches, M8WhoMovesAFileStillWatchesIt) {
  // Also once more files have changed than are remembered.
  Clients c;
  c.directories[kFile] = kDirectory;
  c.watches.watchFilesOf(kSecond, kDirectory);
  EXPECT_FALSE(c.change(kFile, kSecond)->waits());
  c.directories[kFile] = InodeId(12);
  for (uint64_t i = 0; i < 3 * DirectoryWatches::kExcludedMin; ++i)
    c.watches.noteNew(kDirectory, InodeId(100 + i));
  EXPECT_TRUE(c.change(kFile, kFirst)->waits());
}

TEST(Watches, M8ANewFileIsWatchedOnlyByWhoWasToldOfIt) {
  for (bool isTold : {false, true}) {
    Clients c;
    c.watches.watchFilesOf(kSecond, kDirectory);
    auto create = c.watches.begin({{kDirectory, "name"}}, kFirst);
    c.directories[kFile] = kDirectory;
    if (isTold) ASSERT_TRUE(c.watches.mayKeepFile(kSecond, kFile));
    create->created(kDirectory, kFile);
    EXPECT_EQ(c.watches.watchedByOther(kFirst, kFile), isTold);
  }
}

TEST(Watches, M8TooManyDirectoriesDropEverythingUnlessTheCacheIsLarge) {
  for (size_t cachedMax : {size_t{0}, 8 * kWatchesMax}) {
    Clients c;
    c.watches.attached(kSecond, 2, cachedMax);
    for (uint64_t i = 1; i <= kWatchesMax; ++i) c.watches.watchFilesOf(kSecond, InodeId(i));
    c.world.scope.poll();
    EXPECT_EQ(c.told.size(), cachedMax == 0 ? 1U : 0U);
    EXPECT_EQ(c.watches.size(), cachedMax == 0 ? 0 : kWatchesMax);
  }
}

TEST(Watches, M11AccessTimesAreAnnouncedUntilAClientFallsBehind) {
  Clients c;
  c.answers = false;
  auto accesses = c.watches.beginAccesses({{kFile, "", false}}, kFirst);
  EXPECT_TRUE(c.watches.mayKeep(kSecond, kFile));
  EXPECT_FALSE(c.watches.beginAccesses({{kFile, "", false}}, kFirst)->waits());
  std::vector<Watches::AccessTime> times(kWatchesMax / 2, {kFile, {}, {}});
  auto count = c.watches.count(kSecond);
  for (int i = 0; i < 4; ++i) accesses->accessesCommitted(times);
  EXPECT_EQ(c.announced[kSecond], kWatchesMax);
  EXPECT_GT(c.watches.count(kSecond), count);
  ASSERT_EQ(c.told.size(), 1U);
  EXPECT_TRUE(c.told[0].second.empty());
}

TEST(Watches, M11AccessTimesKeepNobodyFromCaching) {
  Clients c;
  EXPECT_TRUE(c.watches.mayKeep(kSecond, kDirectory));
  auto accesses = c.watches.beginAccesses({{kDirectory, "", false}}, kFirst);
  c.world.wait(accesses->forgotten());
  EXPECT_TRUE(c.told.empty());
  EXPECT_TRUE(c.watches.mayKeep(kFirst, kDirectory));
  EXPECT_TRUE(c.watches.mayKeep(kSecond, kDirectory));
  auto other = c.change(kDirectory, kFirst);
  EXPECT_FALSE(c.watches.mayKeep(kFirst, kDirectory));
  other = nullptr;
  auto meanwhile = c.watches.count(kFirst);
  accesses = nullptr;
  EXPECT_GT(c.watches.accessesApplied(kFirst), meanwhile);
  other = c.change(kDirectory, kSecond);
  EXPECT_FALSE(c.watches.mayKeep(kFirst, kDirectory));
}

TEST(Watches, ASilentClientIsWaitedForAsLongAsItMayRemember) {
  Clients c;
  EXPECT_TRUE(c.watches.mayKeep(kSecond, kFile));
  EXPECT_TRUE(c.watches.mayKeep(kSecond, kDirectory));
  c.answers = false;
  c.world.pass(1000);
  auto waited = c.waitedMs(c.change(kFile, kFirst));
  EXPECT_GE(waited, kMemoryMs - 1000);
  EXPECT_LE(waited, kMemoryMs);
  EXPECT_EQ(c.waitedMs(c.change(kDirectory, kFirst)), 0u);
  // It has been told to forget everything; what it is told from now on counts from its next renewal.
  c.world.pass(10);
  EXPECT_TRUE(c.told.back().second.empty());
  EXPECT_TRUE(c.watches.mayKeep(kSecond, kFile));
  c.watches.renewed(kSecond);
  EXPECT_GE(c.waitedMs(c.change(kFile, kFirst)), kMemoryMs);
}

TEST(Watches, OfADeadClientOnlyItsKernelIsWaitedFor) {
  Clients c;
  EXPECT_TRUE(c.watches.mayKeep(kFirst, kFile));
  EXPECT_TRUE(c.watches.mayKeep(kFirst, kDirectory));
  c.answers = false;
  auto before = c.change(kFile, kSecond);
  c.watches.died(kFirst);
  EXPECT_LE(c.waitedMs(kj::mv(before)), 500u);
  EXPECT_LE(c.waitedMs(c.change(kDirectory, kSecond)), 1u);
}

TEST(Watches, WhoAttachesAgainHasForgottenAll) {
  Clients c;
  EXPECT_TRUE(c.watches.mayKeep(kSecond, kFile));
  c.answers = false;
  auto change = c.change(kFile, kFirst);
  auto forgotten = change->forgotten().eagerlyEvaluate(nullptr);
  c.watches.attached(kSecond, 2);
  EXPECT_TRUE(forgotten.poll(c.world.scope));
  EXPECT_EQ(c.watches.size(), 0u);
  EXPECT_TRUE(c.watches.overtaken(kSecond, 1));
  EXPECT_FALSE(c.watches.overtaken(kSecond, 3));
  c.watches.attached(kSecond, 0);
  EXPECT_FALSE(c.watches.mayKeep(kSecond, kDirectory));
}

TEST(Watches, WhoHasUnmountedIsNotWaitedFor) {
  Clients c;
  EXPECT_TRUE(c.watches.mayKeep(kSecond, kFile));
  c.watches.ended(kSecond, true);
  EXPECT_FALSE(c.change(kFile, kFirst)->waits());
  // Another end says nothing of what its client still tells.
  EXPECT_TRUE(c.watches.mayKeep(kFirst, kFile));
  c.answers = false;
  c.watches.ended(kFirst, false);
  EXPECT_GE(c.waitedMs(c.change(kFile, kSecond)), kMemoryMs);
}

TEST(Watches, AnInodeThatTheSenderDidNotExpectIsToldToItToo) {
  Clients c;
  EXPECT_TRUE(c.watches.mayKeep(kFirst, kFile));
  EXPECT_FALSE(c.watches.begin({{kFile, "", true}}, kFirst, {kFile})->waits());
  EXPECT_TRUE(c.watches.begin({{kFile, "", true}}, kFirst)->waits());
  EXPECT_EQ(c.told.size(), 1u);
}

TEST(Watches, TheOldestAreEvictedBeforeTheLimit) {
  Clients c;
  for (uint64_t i = 100; i < 2 * kWatchesMax; ++i) {
    ASSERT_TRUE(c.watches.mayKeep(kFirst, InodeId(i)));
    if (i % 1000 != 0) continue;
    ASSERT_TRUE(c.watches.mayKeep(kFirst, kFile));
    c.world.pass(1);
  }
  for (auto& [session, inos] : c.told) EXPECT_FALSE(inos.empty());
  EXPECT_GT(c.watches.size(), kWatchesMax * 3 / 4);
  EXPECT_TRUE(c.watches.watchedByOther(kSecond, kFile));
  EXPECT_FALSE(c.watches.watchedByOther(kSecond, InodeId(100)));
}

TEST(Watches, WhoRemembersTooMuchBeginsAnew) {
  Clients c;
  for (uint64_t i = 1; i <= kWatchesMax; ++i) ASSERT_TRUE(c.watches.mayKeep(kFirst, InodeId(i)));
  EXPECT_FALSE(c.watches.mayKeep(kFirst, InodeId(kWatchesMax + 1)));
  c.world.pass(10);
  ASSERT_EQ(c.told.size(), 2u) << "the oldest, and all when these were not forgotten in time";
  EXPECT_TRUE(c.told[1].second.empty());
  EXPECT_EQ(c.watches.size(), 0u);
  EXPECT_TRUE(c.watches.mayKeep(kFirst, kFile));
}

TEST(Watches, ADeadClientMayBeForgottenWhileADropWaitsForIt) {
  Clients c;
  c.answers = false;
  ASSERT_TRUE(c.watches.mayKeep(kFirst, kFile));
  c.watches.ended(kFirst, false);
  auto change = c.watches.begin({{kFile, "", false}}, kSecond);
  auto ticked =
      c.process->env.clock.sleep(500).then([&c]() { c.watches.tick(); }).eagerlyEvaluate(nullptr);
  c.watches.died(kFirst);
  c.world.wait(change->forgotten());
  EXPECT_EQ(c.told.size(), 1u);
}

}  // namespace
}  // namespace dfs
