// What syncs, links and shared directories cost in a secure group, and that the cheaper ways keep their promises.

#include "fuse-client/vfs/quotas.h"
#include "tests/sim/costs/shell_model.h"
#include "tests/sim/secure_history.h"

namespace dfs {
namespace {

constexpr uint64_t kFiles = 100;
constexpr uint64_t kBackground = 15;  // supplies of ids, renewed records and the like

struct TwoShells : SecureHistory {
  struct Cost {
    uint64_t rpcs;     // of both mounts, to the name server
    uint64_t flushes;  // of one name server
  };

  TwoShells() : SecureHistory(3) {
    a.emplace(*this, 0);
    b.emplace(*this, 1);
    a->mkdir("d");
  }
  Cost total() { return {nameCalls(0) + nameCalls(1), machineOf(servers()[0]).disk.syncCount()}; }
  Cost ofEach(kj::FunctionParam<void(const std::string&)> command, uint64_t count = kFiles) {
    // The command gets the number of its repetition.
    auto before = total();
    for (uint64_t n = 0; n < count; ++n) command(std::to_string(n));
    world.pass(60);
    auto after = total();
    return {after.rpcs - before.rpcs, after.flushes - before.flushes};
  }
  void makeFiles() {
    ofEach([this](auto& n) { a->echo("text", "d/f" + n); });
  }
  void expectFilesAfterCrash() {
    a.reset();
    killClient(0);
    for (uint64_t n = 0; n < kFiles; ++n) EXPECT_EQ(b->cat("d/f" + std::to_string(n)), "text");
  }
  void writeSynced(const std::string& path) {
    auto file = a->create(path);
    a->pwrite(file, 0, "text");
    a->fsync(file);
    a->close(file);
  }

  std::optional<ShellModel> a, b;
};

TEST(SharingCosts, ASecureHistoryRepeatsExactly) {
  auto trace = []() {
    TwoShells c;
    c.makeFiles();
    return c.world.network.traceHash();
  };
  EXPECT_EQ(trace(), trace());
}

TEST(SharingCosts, M1ANewNameLeavesTheOthersCached) {
  TwoShells c;
  c.makeFiles();
  c.pass(10'000);
  auto statAll = [&c]() {  // the calls of b alone: a sends its changes whenever they are due
    auto before = c.nameCalls(1);
    c.ofEach([&c](auto& n) { c.b->stat("d/f" + n); });
    return c.nameCalls(1) - before;
  };
  statAll();
  for (int round = 0; round < 20; ++round) {
    auto name = "d/new" + std::to_string(round);
    EXPECT_FALSE(c.b->exists(name));
    c.a->touch(name);
    EXPECT_LE(statAll(), 2U);
    EXPECT_TRUE(c.b->exists(name));
    c.a->remove(name);
    EXPECT_FALSE(c.b->exists(name));
  }
}

TEST(SharingCosts, M1ADirectoryThatWasGivenUpIsNotStale) {
  TwoShells c;
  c.makeFiles();
  c.b->listLong("d");
  c.ofEach([&c](auto& n) { c.a->remove("d/f" + n); });
  c.ofEach([&c](auto& n) { EXPECT_FALSE(c.b->exists("d/f" + n)) << n; });
}

struct CachedTree : TwoShells {
  // Mount a has made it, and b has listed it.
  static constexpr uint64_t kAllFiles = 2'000;

  CachedTree(uint64_t directories, uint64_t idleMs) {
    a->mkdir("d/top");
    for (uint64_t n = 0; n < directories; ++n) a->mkdir("d/top/" + std::to_string(n));
    for (uint64_t n = 0; n < kAllFiles; ++n)
      a->mknod("d/top/" + std::to_string(n % directories) + "/f" + std::to_string(n));
    pass(idleMs);
    b->walk("d/top", [this](auto& path) { b->stat(path); });
  }
};

TEST(SharingCosts, D7ATreeThatOthersCacheIsRemovedInBatches) {
  for (auto [directories, idleMs] : {std::pair(50, 0), std::pair(50, 40'000), std::pair(1, 0)}) {
    CachedTree c(directories, idleMs);
    auto cost =
        c.ofEach([&c](auto&) { c.a->walk("d/top", [&c](auto& path) { c.a->remove(path); }); }, 1);
    EXPECT_LE(cost.rpcs, CachedTree::kAllFiles / 20) << directories << " after " << idleMs;
    EXPECT_EQ(c.b->listLong("d/top"), 0U);
  }
}

TEST(SharingCosts, D7OthersSeeEachRemovalAndWhatIsLeft) {
  for (uint64_t lookEvery : {1, 17, 40, 333}) {
    CachedTree c(50, 0);
    uint64_t visited = 0;
    std::vector<std::string> spared;
    c.a->walk("d/top", [&](const std::string& path) {
      if (path.find("/f") == std::string::npos) return;
      if (++visited % 7 == 0) {
        c.a->chmod(path, 0600);
        spared.push_back(path);
      } else {
        c.a->remove(path);
      }
      if (visited % lookEvery == 0) EXPECT_EQ(c.b->exists(path), visited % 7 == 0) << path;
    });
    for (auto& path : spared) EXPECT_EQ(c.b->stat(path).mode & 0777, 0600U) << path;
    EXPECT_EQ(c.b->walk("d/top", [](auto&) {}), spared.size() + 50);
  }
}

TEST(SharingCosts, D7AConsumerLeavesASpoolToItsProducer) {
  TwoShells c;
  c.ofEach([&c](auto& n) { c.b->mknod("d/old" + n); }, 1'000);
  auto cost = c.ofEach(
      [&c](auto& n) {
        c.a->remove("d/old" + n);
        c.b->mknod("d/new" + n);
      },
      1'000);
  EXPECT_LE(cost.rpcs, 6'600U);  // as without D7
}

TEST(SharingCosts, TwoMountsCreateInOneDirectory) {
  TwoShells c;
  auto cost = c.ofEach([&c](auto& n) {
    c.a->echo("text", "d/a" + n);
    c.b->echo("text", "d/b" + n);
  });
  EXPECT_LE(cost.rpcs, kFiles * 2 * 3);
}

TEST(SharingCosts, M3ASaveNeedsNoLookups) {
  TwoShells c;
  c.a->echo("first", "d/document");
  c.b->cat("d/document");
  auto save = [&c](const std::string& n) {
    c.a->echo("text " + n, "d/new");
    c.a->replace("d/new", "d/document");
  };
  save("warm");
  EXPECT_LE(c.ofEach(save, 4).rpcs, 4U * 3 + 2);
  EXPECT_EQ(c.b->cat("d/document"), "text 3");
  save("last");
  c.b->replace("d/document", "d/new");
  EXPECT_FALSE(c.a->exists("d/document"));
  EXPECT_EQ(c.a->cat("d/new"), "text last");
  c.a->link("d/new", "d/link");
  c.a->replace("d/new", "d/link");
  EXPECT_TRUE(c.a->exists("d/new")) << "a rename between two names of one file does nothing";
}

TEST(SharingCosts, Y4ANewFileAndItsCommitShareOneLogWrite) {
  TwoShells c;
  c.writeSynced("d/first");
  auto cost = c.ofEach([&c](auto& n) { c.writeSynced("d/f" + n); });
  EXPECT_LE(cost.rpcs, kFiles + kBackground);
  EXPECT_LE(cost.flushes, kFiles + kBackground);
  c.expectFilesAfterCrash();
}

TEST(SharingCosts, Y4UnpackedFilesAreSyncedTogether) {
  TwoShells c;
  c.makeFiles();
  auto cost = c.ofEach([&c](auto& n) {
    auto file = c.a->open("d/f" + n, O_WRONLY);
    c.a->fsync(file);
    c.a->close(file);
  });
  EXPECT_LE(cost.rpcs, kBackground);
  EXPECT_LE(cost.flushes, kBackground);
  c.expectFilesAfterCrash();
}

TEST(SharingCosts, Y4AnOverwriteIsNotSyncedByItsCommitAlone) {
  TwoShells c;
  c.writeSynced("d/f");
  auto file = c.a->open("d/f", O_RDWR);
  c.a->pwrite(file, 0, "new!");
  c.pass(200);
  for (uint32_t i = 0; i < 3; ++i) c.world.network.cut(c.clientName(0), c.storeName(i));
  EXPECT_FALSE(c.promptly(1'000, c.vfs(0).fsync(file.ino, false)).has_value());
}

TEST(SharingCosts, S4AGrantThatIsNotLoggedNeedsAQuorum) {
  TwoShells c;
  c.writeSynced("d/f");
  auto file = c.a->open("d/f", O_RDWR);
  c.b->cat("d/f");  // the log still names the writer
  auto leader = c.servers()[c.leader().value()];
  for (auto& other : c.servers()) {
    if (other != leader) c.world.network.cut(leader, other);
  }
  auto writing =
      c.vfs(0).write(file.handle, 0, kj::heapArray(kj::StringPtr("x").asBytes()), {}, nullptr);
  EXPECT_FALSE(c.promptly(100, kj::mv(writing)).has_value()) << "before any election";
}

TEST(SharingCosts, Y4AReplayMovesAnMtimeThatWasSeenWithTheOldBytes) {
  TwoShells c;
  c.writeSynced("d/f");
  auto file = c.a->open("d/f", O_RDWR);
  c.a->pwrite(file, 0, "old!");
  c.a->fsync(file);
  auto synced = c.a->fstat(file);
  for (uint32_t i = 0; i < 3; ++i) c.world.network.cut(c.clientName(0), c.storeName(i));
  c.a->pwrite(file, 0, "new!");
  auto syncing = c.vfs(0).fsync(file.ino, false).eagerlyEvaluate(nullptr);
  c.pass(200);
  c.isolate(c.clientName(0));
  c.pass(30'000);
  ASSERT_EQ(c.b->cat("d/f"), "old!");
  auto seen = c.b->stat("d/f");
  ASSERT_GT(seen.mtime, synced.mtime) << "the commit has waited for the stores";
  c.unisolate(c.clientName(0));
  c.pass(20'000);
  ASSERT_EQ(c.b->cat("d/f"), "new!");
  EXPECT_GT(c.b->stat("d/f").mtime, seen.mtime);
}

TEST(SharingCosts, Y9AGroupIsNotAskedToSyncWhatItHasApplied) {
  TwoShells c;
  c.writeSynced("d/f");
  c.pass(2'000);
  auto file = c.a->open("d/f");
  EXPECT_EQ(c.ofEach([&](auto&) { c.a->fsync(file); }).rpcs, 0U);
}

TEST(SharingCosts, M11ACommitCarriesTheAccessTime) {
  TwoShells c;
  c.writeSynced("d/f");
  auto file = c.a->open("d/f", O_RDWR);
  Time beforeRead;
  auto cost = c.ofEach([&](auto& n) {
    beforeRead = c.a->fstat(file).mtime;
    c.pass(2);
    EXPECT_TRUE(c.get(c.vfs(0).read(file.handle, 0, 4)).ok());
    c.pass(2);
    c.a->pwrite(file, 4 + std::stoul(n), "x");
    c.a->fsync(file);
  });
  EXPECT_LE(cost.rpcs, kFiles + kBackground);
  auto seen = c.b->stat("d/f");
  EXPECT_GT(seen.atime, beforeRead);
  EXPECT_LT(seen.atime, seen.mtime);
}

TEST(SharingCosts, D1LinksAreQueued) {
  TwoShells c;
  c.makeFiles();
  c.pass(60'000);
  c.a->mkdir("environment");
  auto cost = c.ofEach([&c](auto& n) { c.a->link("d/f" + n, "environment/f" + n); });
  EXPECT_LE(cost.rpcs, 2 * kBackground);
  c.ofEach([&c](auto& n) { EXPECT_EQ(c.b->stat("environment/f" + n).nlink, 2U); });
}

TEST(SharingCosts, D5AQueuedLinkIsReplayedUnlessItsFileHasChanged) {
  for (bool isChanged : {false, true}) {
    TwoShells c;
    c.writeSynced("d/f");
    auto directory = c.a->stat("d").ino;
    c.isolate(c.clientName(0));
    c.a->link("d/f", "d/link");
    c.pass(30'000);
    if (isChanged) c.b->chmod("d/f", 0600);
    c.unisolate(c.clientName(0));
    c.pass(20'000);
    EXPECT_EQ(c.b->exists("d/link"), !isChanged);
    EXPECT_EQ(c.get(c.vfs(0).fsync(directory, false)), isChanged ? Errno::IO : Errno::OK);
  }
}

TEST(SharingCosts, AGitObjectCostsOneLogWrite) {
  TwoShells c;
  c.writeSynced("d/first");
  auto cost = c.ofEach([&c](auto& n) {
    c.a->echo("text", "d/temporary" + n);
    c.a->link("d/temporary" + n, "d/object" + n);
    c.a->remove("d/temporary" + n);
  });
  EXPECT_LE(cost.rpcs, kFiles + kBackground);
  EXPECT_LE(cost.flushes, kFiles + kBackground);
}

TEST(SharingCosts, D1ALinkThatTheNameServerRefusesIsNotPredicted) {
  TwoShells c;
  c.writeSynced("d/f");
  c.a->mkdir("limited");
  auto limited = c.a->stat("limited").ino, file = c.a->stat("d/f").ino;
  ASSERT_EQ(c.get(c.vfs(0).quotas().set(limited, {1U << 30, 0}, {})), Errno::OK);
  c.a->mkdir("limited/sub");
  EXPECT_EQ(c.get(c.vfs(0).link(file, c.a->stat("limited/sub").ino, "link", {})).err(),
            Errno::X_DEV);
}

TEST(SharingCosts, ATurnAtASharedFileCostsThreeRpcs) {
  TwoShells c;
  c.writeSynced("d/f");
  auto first = c.a->open("d/f", O_WRONLY), second = c.b->open("d/f", O_WRONLY);
  auto cost = c.ofEach([&](auto& n) {
    c.a->pwrite(first, 2 * std::stoul(n), "a");
    c.b->pwrite(second, 2 * std::stoul(n) + 1, "b");
  });
  EXPECT_LE(cost.rpcs, kFiles * 2 * 3 + 2 * kBackground);
  EXPECT_TRUE(c.a->cat("d/f").ends_with("abab"));
}

}  // namespace
}  // namespace dfs
