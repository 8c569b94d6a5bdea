// Name servers of limited speed: busy machines do not slow the others down, and deep trees do not stall the leader.

#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/quotas.h"
#include "tests/sim/history.h"
#include "tests/sim/world/memory_kv.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <iostream>

namespace dfs {
namespace {

struct SlowLeader : History {
  explicit SlowLeader(uint32_t mounts)
      : History({.stores = 2,
                 .clients = mounts,
                 .replicas = 2,
                 .delaysNames = true,
                 .nameservers = 3}) {
    pass(2000);
  }
  void limitSpeed() {
    for (uint32_t i = 0; i < nameservers(); ++i) {
      auto& machine = machineOf(nameMachine(i));
      world.network.setCpu(machine.name, machine.cpu);
      machine.clock.pausable.value().setCpu(machine.cpu);
      machine.disk.kvState("/name/store").cpu = &machine.cpu;
    }
  }
  SimCpu& leaderCpu() { return machineOf(nameMachine(leader().value())).cpu; }
  void finish(kj::Promise<void> work) { KJ_REQUIRE(done(120'000, kj::mv(work))); }

  Task<InodeId> makeDirectory(uint32_t i, InodeId parent, std::string name, uint32_t files) {
    auto directory = co_await vfs(i).mkdir(parent, name, 0777, Caller());
    for (uint32_t n = 0; n < files; ++n) {
      auto made = co_await vfs(i).mknod(directory->ino, std::to_string(n), schema::Kind::FILE, 0644,
                                        0, Caller());
      EXPECT_TRUE(made.ok());
    }
    co_return directory->ino;
  }
  Task<void> walk(uint32_t i, InodeId directory) {
    auto handle = co_await vfs(i).opendir(directory);
    for (uint64_t cookie = 0;;) {
      auto page = co_await vfs(i).readdir(directory, *handle, cookie, 200, true);
      if (page->empty()) break;
      cookie = page->back().cookie;
      for (auto& entry : *page) {
        if (entry.name == "." || entry.name == "..") continue;
        ++handled[i];
        if (entry.kind == schema::Kind::DIRECTORY) co_await walk(i, entry.ino);
      }
    }
    vfs(i).releasedir(*handle);
  }

  std::map<uint32_t, uint64_t> handled;  // entries, by mount
};

struct FairRace : SlowLeader {
  // Mount 0 is the user's, mount 1 has made the files, and the ten others cause the load.
  static constexpr uint32_t kMounts = 12;
  struct Times {
    double saveMs = 0, listMs = 0;  // means
  };

  // Beside writers it takes more rounds, or a single stall would decide a mean. They end before
  // the writers begin to commit their files, which the queue does not divide finely enough.
  explicit FairRace(uint32_t treeDirectories)
      : SlowLeader(kMounts), rounds(treeDirectories == 0 ? 44 : 12) {
    finish(prepare(treeDirectories));
    pass(70'000);  // until the leases are returned
    limitSpeed();
  }
  Task<void> prepare(uint32_t treeDirectories) {
    home = co_await makeDirectory(1, kRootInode, "home", 0);
    for (uint32_t n = 0; n < 2 * rounds; ++n) {
      auto project = co_await makeDirectory(1, home, std::to_string(n), 0);
      co_await makeDirectory(1, project, "text", 20);
      projects.push_back(project);
    }
    tree = co_await makeDirectory(1, kRootInode, "tree", 0);
    for (uint32_t n = 0; n < treeDirectories; ++n)
      co_await makeDirectory(1, tree, std::to_string(n), 100);
  }
  Task<void> saveFile(uint32_t i, InodeId directory, std::string name, bool syncs) {
    auto made = co_await vfs(i).create(directory, name, 0644, O_RDWR | O_CREAT, Caller());
    auto written = co_await writing(i, made->opened.handle, "text");
    EXPECT_TRUE(written.ok());
    if (syncs) co_await vfs(i).fsync(made->attr.ino, false, made->opened.handle);
    co_await vfs(i).release(made->opened.handle);
  }
  Task<void> createForever(uint32_t i, bool writes) {
    auto own = co_await makeDirectory(i, tree, clientName(i), 0);
    for (uint64_t n = 0;; ++n) {
      if (writes) {
        co_await saveFile(i, own, std::to_string(n), false);
      } else {
        auto made =
            co_await vfs(i).mknod(own, std::to_string(n), schema::Kind::FILE, 0644, 0, Caller());
        EXPECT_TRUE(made.ok());
      }
      ++handled[i];
      co_await world.time.timer.afterDelay(100 * kj::MICROSECONDS);  // for the system calls
    }
  }
  Task<Times> work() {
    // `ls -l` of a directory that is not cached, and a save as editors do it.
    Times times;
    auto elapsedMs = [this](uint64_t sinceNs) {
      return static_cast<double>(world.time.nowNs() - sinceNs) / 1e6;
    };
    for (uint32_t round = 0; round < rounds; ++round, projects.pop_back()) {
      co_await world.time.timer.afterDelay(world.random.between(20, 40) * kj::MILLISECONDS);
      auto beganNs = world.time.nowNs();
      auto directory = co_await vfs(0).lookup(projects.back(), "text");
      co_await walk(0, directory->ino);
      times.listMs += elapsedMs(beganNs) / rounds;

      co_await world.time.timer.afterDelay(world.random.between(20, 40) * kj::MILLISECONDS);
      beganNs = world.time.nowNs();
      co_await saveFile(0, directory->ino, "new", true);
      auto renamed =
          co_await vfs(0).rename(directory->ino, "new", directory->ino, "0", 0, Caller());
      EXPECT_EQ(renamed, Errno::OK);
      times.saveMs += elapsedMs(beganNs) / rounds;
    }
    co_return times;
  }
  void expectFair(const std::function<kj::Promise<void>(uint32_t mount)>& load) {
    finish(saveFile(0, home, "first", true));  // connects to the stores
    auto idle = get<Times>(work());
    pass(5000);
    kj::Vector<kj::Promise<void>> loads;
    for (uint32_t i = 2; i < kMounts; ++i) loads.add(load(i));
    pass(400);
    handled.clear();
    auto beganNs = world.time.nowNs(), spentNs = leaderCpu().spentNs;
    auto loaded = promptly<Times>(60'000, work()).value();
    auto busyPercent = 100 * (leaderCpu().spentNs - spentNs) / (world.time.nowNs() - beganNs);
    std::cout << "ls -l " << idle.listMs << " -> " << loaded.listMs << " ms, save " << idle.saveMs
              << " -> " << loaded.saveMs << " ms, leader " << busyPercent << " % busy, "
              << handled[2] * 1'000'000'000 / (world.time.nowNs() - beganNs) << " entries/s each\n";
    EXPECT_LE(loaded.listMs, 3 * idle.listMs);
    EXPECT_LE(loaded.saveMs, 3 * idle.saveMs);
    EXPECT_GE(busyPercent, 40U);
    for (auto& one : loads) EXPECT_FALSE(one.poll(world.scope)) << "the load has ended early";
    for (uint32_t i = 3; i < kMounts; ++i) EXPECT_NEAR(handled[i], handled[2], handled[2] / 2.0);
  }

  const uint32_t rounds;
  InodeId home, tree;
  std::vector<InodeId> projects;
};

TEST(SlowLeader, AUserWorksBesideTenMachinesThatRunFind) {
  FairRace c(350);
  c.expectFair([&c](uint32_t i) { return c.walk(i, c.tree); });
}

TEST(SlowLeader, AUserWorksBesideTenMachinesThatCreateEmptyFiles) {
  FairRace c(0);
  c.expectFair([&c](uint32_t i) { return c.createForever(i, false); });
}

TEST(SlowLeader, AUserWorksBesideTenMachinesThatCreateTinyFiles) {
  FairRace c(0);
  c.expectFair([&c](uint32_t i) { return c.createForever(i, true); });
}

TEST(SlowLeader, ShortenedListingsCostNoExtraLookups) {
  // As `du` of a large directory on two machines at once.
  constexpr uint32_t kFiles = 10'000;
  SlowLeader c(3);
  auto directory = c.get<InodeId>(c.makeDirectory(0, kRootInode, "large", kFiles));
  c.pass(70'000);
  auto statAll = [](Vfs& vfs, InodeId parent) -> Task<void> {
    for (uint32_t n = 0; n < kFiles; ++n) {
      auto attr = co_await vfs.lookup(parent, std::to_string(n));
      EXPECT_TRUE(attr.ok());
    }
  };
  auto before = c.nameCalls(1);
  kj::Promise<void> other = statAll(c.vfs(2), directory);
  c.finish(statAll(c.vfs(1), directory));
  c.finish(kj::mv(other));
  EXPECT_LE(c.nameCalls(1) - before, kFiles / 20);
}

struct DeepTree : SlowLeader {
  static constexpr uint32_t kLevels = 500, kFiles = 500;

  DeepTree() : SlowLeader(2), top(get(vfs(0).mkdir(kRootInode, "top", 0777, {}))->ino) {
    EXPECT_EQ(get(vfs(0).quotas().set(top, {1U << 30}, {})), Errno::OK);
    keep(3);
    limitSpeed();
  }
  void keep(uint32_t days) { EXPECT_TRUE(get(vfs(0).past().keep(top, {.days = days}, {})).ok()); }
  Task<void> build() {
    bottom = top;
    for (uint32_t level = 1; level <= kLevels; ++level)
      bottom = co_await makeDirectory(0, bottom, "d", level == kLevels ? kFiles : 0);
  }
  Task<void> remove(uint32_t first, uint32_t end) {
    for (auto n = first; n < end; ++n) {
      auto err = co_await vfs(1).unlink(bottom, std::to_string(n), Caller());
      EXPECT_EQ(err, Errno::OK);
    }
  }
  size_t trashSize() {
    size_t count = 0;
    std::string cursor;
    do {
      auto page = get(vfs(1).past().deleted({top, "", {}}, true, cursor));
      count += page->entries.size();
      cursor = page->next;
    } while (!cursor.empty());
    return count;
  }
  void expectNoStall(const char* during) {
    for (uint32_t i : {0, 1}) EXPECT_EQ(get(vfs(i).fsync(kRootInode, false)), Errno::OK) << during;
    EXPECT_LT(std::exchange(leaderCpu().longestStallNs, 0) / 1'000'000, 200U) << during;
    EXPECT_EQ(member(leader().value())->replicator().term(), term) << during;
  }

  InodeId top, bottom;
  uint64_t term = member(leader().value())->replicator().term();
};

TEST(SlowLeader, L8ADeepTreeUnderAQuotaStallsNoLeader) {
  DeepTree c;
  c.finish(c.build());
  c.expectNoStall("creation");
  c.finish(c.walk(0, c.top));
  c.expectNoStall("a walk by the holder of the leases");
  c.pass(70'000);
  c.finish(c.remove(0, 2));  // brings the directory's lease
  c.finish(c.walk(1, c.bottom));
  EXPECT_EQ(c.handled[1], DeepTree::kFiles - 2);
  c.expectNoStall("a listing that offers leases");
  c.finish(c.remove(2, DeepTree::kFiles));
  c.expectNoStall("removal");
  EXPECT_EQ(c.trashSize(), DeepTree::kFiles);
  c.expectNoStall("a listing of the trash");
  c.keep(0);
  c.pass(120'000);
  EXPECT_EQ(c.trashSize(), 0U);
  c.expectNoStall("expiry");
  EXPECT_EQ(c.divergence(), "");
}

}  // namespace
}  // namespace dfs
