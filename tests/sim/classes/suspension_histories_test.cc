// G17: a dead disk under a directory with one replica concerns only the files on it.

#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/snapshots.h"
#include "tests/sim/mixed_history.h"
#include "tests/sim/seeds.h"

namespace dfs {
namespace {

struct ScratchHistory : MixedHistory {
  static constexpr uint32_t kBlock = 16 * kUnitBytes;

  explicit ScratchHistory(uint64_t seed = 7, size_t bytes = kUnitBytes, uint32_t nameServers = 1)
      : MixedHistory({.stores = 3,
                      .replicas = 2,
                      .blockBytes = kBlock,
                      .delaysNames = seed % 2 == 1,
                      .nameservers = nameServers},
                     seed) {
    quietLog();
    scratch = mkdirWith("scratch", {kAuto, 1});
    pass(3000);
    file = begin(scratch, "tmp");
    expected = std::string(bytes, 'o');
    EXPECT_EQ(get(writingAt(0, expected)).err(), Errno::OK);
    EXPECT_EQ(get(vfs(0).fsync(ino(), false)), Errno::OK);
    victim = blocksOf(ino()).at(0).stores.at(0);
  }

  InodeId ino() const { return file.attr.ino; }
  kj::Promise<Outcome<uint32_t>> writingAt(uint64_t offset, const std::string& text) {
    expected.resize(std::max(expected.size(), offset + text.size()));
    expected.replace(offset, text.size(), text);
    return vfs(0)
        .write(file.opened.handle, offset, kj::heapArray<kj::byte>(asBytes(text)), {}, nullptr)
        .eagerlyEvaluate(nullptr);
  }
  void killVictim() {
    killStore(victim);
    ASSERT_TRUE(soon([this]() { return says("CHAINS_WAITING"); }, 60));
  }
  void reviveVictim() {
    startStore(victim);
    ASSERT_TRUE(waitHealthy(120'000)) << trouble();
  }
  Outcome<SnapshotInfo> snapshot(const std::string& name) {
    return get(vfs(1).snapshots().create(kRootInode, name, {}));
  }
  std::string readAll(InodeId of) {
    auto handle = get(vfs(1).open(of, O_RDONLY, {}))->handle;
    auto got = get(vfs(1).read(handle, 0, kReadBytesMax));
    get(vfs(1).release(handle));
    return got.ok() ? std::string(got->begin(), got->end()) : nameOf(got.err()).cStr();
  }
  std::string readIn(const SnapshotInfo& taken) {
    auto at = get(vfs(1).snapshots().enter(taken))->ino;
    for (const char* name : {"scratch", "tmp"}) at = get(vfs(1).lookup(at, name))->ino;
    return readAll(at);
  }
  void expectClean() {
    for (auto& problem : fsck()) ADD_FAILURE() << problem;
  }

  InodeId scratch;
  Vfs::Created file;
  std::string expected;
  uint32_t victim = 0;
};

TEST(SuspensionHistories, G17SnapshotsNameTheFileAndNeverGetItsStuckWrite) {
  ScratchHistory c;
  auto before = c.expected;
  c.killVictim();
  auto stuck = c.writingAt(100, std::string(5000, 'n'));
  c.pass(1000);
  auto synced = c.vfs(0).fsync(c.ino(), false, c.file.opened.handle).eagerlyEvaluate(nullptr);
  std::vector<SnapshotInfo> taken;
  for (const char* name : {"first", "second"}) {
    auto one = c.snapshot(name);
    ASSERT_EQ(one.err(), Errno::OK);
    EXPECT_EQ(one->suspendedFiles, 1U);
    EXPECT_EQ(one->suspendedPaths, std::vector<std::string>{"scratch/tmp"});
    taken.push_back(*one);
    c.pass(5000);
  }
  EXPECT_FALSE(synced.poll(c.world.scope));
  c.reviveVictim();
  EXPECT_EQ(c.get(kj::mv(stuck)).err(), Errno::OK);
  EXPECT_EQ(c.get(kj::mv(synced)), Errno::OK);
  EXPECT_TRUE(c.readAll(c.ino()) == c.expected);
  for (const auto& one : taken) EXPECT_TRUE(c.readIn(one) == before);
  EXPECT_EQ(c.snapshot("third")->suspendedFiles, 0U);
  c.expectClean();
}

TEST(SuspensionHistories, G17AFileWithStuckWritesCanBeListedAndRemovedFromAnyMount) {
  for (uint32_t by : {0, 1}) {
    for (bool hasSnapshot : {false, true}) {
      ScratchHistory c;
      EXPECT_EQ(c.get(c.writingAt(kUnitBytes, "more")).err(), Errno::OK);
      c.killVictim();
      EXPECT_EQ(c.get(c.vfs(0).flush(c.file.opened.handle)), Errno::OK);
      c.get(c.vfs(0).release(c.file.opened.handle));
      if (hasSnapshot) EXPECT_EQ(c.snapshot("before").err(), Errno::OK);
      c.pass(1000);
      EXPECT_TRUE(c.get(c.vfs(by).lookup(c.scratch, "tmp", true), 5000).ok());
      EXPECT_EQ(c.get(c.vfs(by).getattr(c.ino()), 5000)->size, c.expected.size());
      EXPECT_EQ(c.get(c.vfs(by).unlink(c.scratch, "tmp", {}), 5000), Errno::OK);
      c.pass(3000);
      EXPECT_EQ(c.statistics(0)["dirtyFiles"], 0);
      EXPECT_EQ(c.snapshot("after")->suspendedFiles, 0U);
      EXPECT_TRUE(c.done(10'000, c.vfs(0).detach()));
    }
  }
}

TEST(SuspensionHistories, G17AStuckFileHoldsUpNeitherItsVersionsNorAnFsck) {
  ScratchHistory c;
  EXPECT_EQ(c.get(c.writingAt(kUnitBytes, "more")).err(), Errno::OK);
  c.killVictim();
  EXPECT_TRUE(c.get(c.vfs(1).past().versions({c.scratch, "tmp", {}}), 10'000).ok());
  EXPECT_TRUE(c.done(10'000, c.member(c.leader().value())->leader()->sessions.recallAllLeases()));
  c.reviveVictim();
  EXPECT_TRUE(c.readAll(c.ino()) == c.expected);
}

TEST(SuspensionHistories, G17AReaderThatWaitsForTheFileGetsItWithItsSuspendedWrites) {
  ScratchHistory c;
  auto handle = c.get(c.vfs(1).open(c.ino(), O_RDONLY, {}))->handle;
  EXPECT_EQ(c.get(c.writingAt(kUnitBytes, "more")).err(), Errno::OK);
  c.killVictim();
  auto reading = c.vfs(1).read(handle, kUnitBytes, 100).eagerlyEvaluate(nullptr);
  c.pass(2000);
  EXPECT_EQ(c.snapshot("s").err(), Errno::OK);
  c.pass(5000);
  EXPECT_FALSE(reading.poll(c.world.scope));
  c.reviveVictim();
  EXPECT_EQ(c.get(kj::mv(reading))->size(), 4U);
}

TEST(SuspensionHistories, G17NoCallFailsForASuspension) {
  ScratchHistory c;
  EXPECT_EQ(c.get(c.writingAt(kUnitBytes, "more")).err(), Errno::OK);
  c.killVictim();
  auto handle = c.file.opened.handle;
  auto punched = c.vfs(0)
                     .fallocate(handle, SpaceChange::PUNCH, 0, kUnitBytes, true, nullptr)
                     .eagerlyEvaluate(nullptr);
  c.pass(1000);
  EXPECT_EQ(c.snapshot("s").err(), Errno::OK);
  c.reviveVictim();
  EXPECT_EQ(c.get(kj::mv(punched)), Errno::OK);
  EXPECT_TRUE(c.readAll(c.ino()) == std::string(kUnitBytes, 0) + "more");
}

TEST(SuspensionHistories, G17OverlappingWritesKeepTheirOrder) {
  ScratchHistory c;
  c.killVictim();
  std::vector<kj::Promise<Outcome<uint32_t>>> writes;
  writes.push_back(c.writingAt(0, "stuck"));
  c.pass(500);
  writes.push_back(c.writingAt(4, "waits for it"));
  c.pass(1000);
  EXPECT_EQ(c.snapshot("s").err(), Errno::OK);
  writes.push_back(c.writingAt(10, "comes last"));
  c.reviveVictim();
  for (auto& one : writes) EXPECT_EQ(c.get(kj::mv(one)).err(), Errno::OK);
  EXPECT_EQ(c.readAll(c.ino()).substr(0, 20), c.expected.substr(0, 20));
}

TEST(SuspensionHistories, G17AnotherMountRenamesAStuckFileAndItsWritesFollow) {
  ScratchHistory c;
  EXPECT_EQ(c.get(c.writingAt(kUnitBytes, "more")).err(), Errno::OK);
  c.killVictim();
  EXPECT_EQ(c.get(c.vfs(1).rename(c.scratch, "tmp", c.scratch, "old", 0, {}), 5000), Errno::OK);
  c.reviveVictim();
  EXPECT_TRUE(c.readAll(c.ino()) == c.expected);
}

TEST(SuspensionHistories, G17AStuckWriteHoldsUpNoOtherFile) {
  ScratchHistory c;
  c.killVictim();
  auto stuck = c.writingAt(0, "n");
  auto other = c.begin(kRootInode, "other");
  WriteHow how;
  how.durable = true;
  for (uint32_t i = 0; i < kBlockWindow + 10; ++i) {
    auto data = kj::heapArray<kj::byte>({'x'});
    auto written =
        c.promptly(5000, c.vfs(0).write(other.opened.handle, 0, kj::mv(data), how, nullptr));
    ASSERT_TRUE(written && written->ok()) << i;
  }
  c.reviveVictim();
  EXPECT_EQ(c.get(kj::mv(stuck)).err(), Errno::OK);
  EXPECT_TRUE(c.readAll(c.ino()) == c.expected);
}

TEST(SuspensionHistories, G17AStuckReadUnderALeaseHoldsUpNoSnapshot) {
  ScratchHistory c;
  c.killVictim();
  auto reading = c.vfs(0).read(c.file.opened.handle, 0, kUnitBytes).eagerlyEvaluate(nullptr);
  c.pass(1000);
  auto taken = c.snapshot("s");
  ASSERT_EQ(taken.err(), Errno::OK);
  EXPECT_EQ(taken->suspendedFiles, 0U);
  c.reviveVictim();
  EXPECT_EQ(c.get(kj::mv(reading))->size(), kUnitBytes);
}

struct SuspendingHistory : ScratchHistory {
  // A snapshot has just asked the writer for a file that is stuck.
  explicit SuspendingHistory(uint64_t seed)
      : ScratchHistory(seed, kUnitBytes, seed % 2 == 0 ? 3 : 1),
        readHandle(get(vfs(1).open(ino(), O_RDONLY, {}))->handle) {
    EXPECT_EQ(get(writingAt(kUnitBytes, "more")).err(), Errno::OK);
    killVictim();
    taken = vfs(1).snapshots().create(kRootInode, "s", {}).ignoreResult().eagerlyEvaluate(nullptr);
    pass(900);
  }
  uint32_t stepUntilReleased(uint32_t stepsMax) {  // returns the number of steps
    uint32_t steps = 0;
    for (; steps < stepsMax && member(leader().value())->leader()->sessions.isLeased(ino());
         ++steps)
      world.time.timer.afterDelay(20 * kj::MICROSECONDS).wait(world.scope);
    return steps;
  }

  FileHandle readHandle;
  kj::Promise<void> taken = nullptr;
};

RunResult runSuspendedFailover(uint64_t seed, uint32_t /*nameservers*/) {
  // The leader dies just before or after it gets the release, and the writer is slow to reach the
  // next one. A first run of the same seed finds the moment.
  SimRandom random(seed * 7919 + 23);
  auto steps = SuspendingHistory(seed).stepUntilReleased(100'000);
  SuspendingHistory c(seed);
  c.stepUntilReleased(seed % 4 < 2 ? steps : steps - 1);
  auto leader = c.leader().value();
  c.isolateFromAll(c.clientName(0));
  c.killName(leader);
  c.startNames();
  auto reading = c.vfs(1).read(c.readHandle, kUnitBytes, 100).eagerlyEvaluate(nullptr);
  c.pass(random.between(3'000, 6'000));
  c.unisolateFromAll(c.clientName(0));
  c.pass(20'000);
  c.reviveVictim();
  RunResult result;
  auto got = c.get(kj::mv(reading));
  if (!got.ok() || got->size() != 4) result.failures.push_back("another mount misses the write");
  if (c.get(c.vfs(0).fsync(c.ino(), false, c.file.opened.handle)) != Errno::OK)
    result.failures.push_back("fsync failed");
  if (c.readAll(c.ino()) != c.expected) result.failures.push_back("the file is not as written");
  return result;
}

TEST(SuspensionHistories, G17ANewLeaderKeepsOthersOutUntilTheWritesAreReplayed) {
  runSeeds(runSuspendedFailover, 4);
}

RunResult runSuspensions(uint64_t seed, uint32_t /*nameservers*/) {
  // Each write has a letter of its own, in ascending order, so a snapshot shows how late its bytes are.
  SimRandom random(seed * 7919 + 11);
  ScratchHistory c(seed, random.between(1, 4 * ScratchHistory::kBlock));
  RunResult result;
  auto check = [&](bool holds, const std::string& what) {
    if (!holds) result.failures.push_back(what);
  };
  std::vector<kj::Promise<Errno>> calls;
  char letter = 'o';
  auto work = [&](uint64_t count) {
    for (; count > 0 && letter < 126; --count) {
      auto offset = random.below(c.expected.size() + 2 * kUnitBytes);
      auto text = std::string(random.between(1, 3 * kUnitBytes), ++letter);
      calls.push_back(c.writingAt(offset, text).then([](auto&& done) { return done.err(); }));
      if (random.chance(15))
        calls.push_back(c.vfs(0).fsync(c.ino(), random.chance(50)).eagerlyEvaluate(nullptr));
      c.pass(random.chance(70) ? random.below(3) : random.below(2000));
    }
  };
  work(random.below(4));
  c.killStore(c.victim);
  work(random.below(3));
  std::vector<std::pair<SnapshotInfo, char>> taken;
  for (auto left = random.between(1, 3); left > 0; --left) {
    work(random.below(3));
    auto one = c.snapshot("s" + std::to_string(left));
    check(one.ok(), std::string("a snapshot answered ") + nameOf(one.err()).cStr());
    if (one.ok()) taken.emplace_back(*one, letter);
    if (random.chance(15)) c.killNames();
    c.startNames();
    c.pass(random.below(8000));
  }
  work(random.below(3));
  c.reviveVictim();
  for (auto& call : calls) check(c.get(kj::mv(call)) == Errno::OK, "a call failed");
  check(c.get(c.vfs(0).fsync(c.ino(), false, c.file.opened.handle)) == Errno::OK, "fsync failed");
  check(c.readAll(c.ino()) == c.expected, "the file is not as it was written");
  for (auto& [one, latest] : taken) {
    auto text = c.readIn(one);
    check(text != nameOf(Errno::IO).cStr(), "a snapshot cannot be read");
    check(std::ranges::max(text) <= latest, "a later write has reached a snapshot");
  }
  for (auto& problem : c.fsck()) check(false, "fsck: " + problem);
  return result;
}

TEST(Simulator, SuspensionsHoldUnderFaults) {
  runSeeds(runSuspensions);
}

}  // namespace
}  // namespace dfs
