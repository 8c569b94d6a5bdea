// How many RPCs ordinary commands cost. tests/cluster/files/calls.sh covers the kernel's caches.

#include "common/posix/acl.h"
#include "tests/sim/costs/shell_model.h"
#include "tests/sim/secure_history.h"

#include <algorithm>

namespace dfs {
namespace {

struct Rpcs {
  uint64_t names = 0, stores = 0;
  bool operator==(const Rpcs&) const = default;
};

std::ostream& operator<<(std::ostream& out, const Rpcs& rpcs) {
  return out << rpcs.names << " to the name server, " << rpcs.stores << " to stores";
}

constexpr Rpcs kNoRpcs{0, 0}, kOneStoreRpc{0, 1};
constexpr uint32_t kRepetitions = 20;
constexpr uint32_t kTeamGid = 50;

std::string teamAcl() {
  // u::rwx,g::r-x,g:50:rwx,m::rwx,o::r-x
  using Tag = Acl::Tag;
  std::string bytes;
  auto append = [&bytes](uint32_t value, int size) {
    for (int i = 0; i < size; ++i) bytes.push_back(static_cast<char>(value >> (8 * i)));
  };
  append(2, 4);
  for (auto tag : {Tag::USER_OBJ, Tag::GROUP_OBJ, Tag::GROUP, Tag::MASK, Tag::OTHER}) {
    append(static_cast<uint32_t>(tag), 2);
    append(tag == Tag::GROUP_OBJ || tag == Tag::OTHER ? 5 : 7, 2);
    append(tag == Tag::GROUP ? kTeamGid : Acl::kNoId, 4);
  }
  return bytes;
}

struct CommandCosts : SecureHistory {
  // A secure group of three name servers. `shell` is root's on client 0.
  CommandCosts() : SecureHistory(3) { shell.emplace(*this, 0); }

  void remount() {
    KJ_REQUIRE(done(60'000, vfs(0).detach()));
    killClient(0);
    startClient(0);
    KJ_REQUIRE(passUntil([this]() { return client(0).attached; }, 30'000));
    shell.emplace(*this, 0);
  }
  Rpcs costOf(kj::FunctionParam<void()> command, uint32_t i = 0) {
    // Includes small writes, which are sent after 20 ms, but not the batch of names after 50 ms.
    Rpcs before{nameCalls(i), storeCalls(i)};
    command();
    world.pass(30);
    return {nameCalls(i) - before.names, storeCalls(i) - before.stores};
  }
  Rpcs usualCostOf(kj::FunctionParam<void(const std::string&)> command, uint32_t i = 0) {
    // The median, since a command now and then fetches a supply of ids or meets a periodic commit.
    // The command gets the number of the repetition.
    std::vector<uint64_t> toNames, toStores;
    for (uint32_t n = 0; n < kRepetitions; ++n) {
      ShellModel(*this, i).statfs();  // sends the batch that earlier commands have left
      auto cost = costOf([&]() { command(std::to_string(n)); }, i);
      toNames.push_back(cost.names);
      toStores.push_back(cost.stores);
    }
    std::ranges::sort(toNames);
    std::ranges::sort(toStores);
    return {toNames[kRepetitions / 2], toStores[kRepetitions / 2]};
  }

  void makeFiles(const std::string& directory, uint32_t count) {
    shell->mkdir(directory);
    for (uint32_t n = 0; n < count; ++n)
      shell->echo("text\n", directory + "/f" + std::to_string(n));
  }
  void makeLinks(const std::string& directory, uint32_t count) {
    for (uint32_t n = 0; n < count; ++n)
      shell->symlink("target", directory + "/l" + std::to_string(n));
  }
  void makeEmptyFiles(const std::string& directory, uint32_t count) {
    // Without the kernel's requests, which would take most of a test's time.
    auto parent = shell->stat(directory).ino;
    for (uint32_t n = 0; n < count; ++n) {
      auto name = std::to_string(n);
      KJ_REQUIRE(world.wait(vfs(0).mknod(parent, name, schema::Kind::FILE, 0644, 0, {})).ok());
    }
  }
  void makeTree(const std::string& top, uint32_t width, uint32_t depth, uint32_t files) {
    makeFiles(top, files);
    for (uint32_t n = 0; depth > 0 && n < width; ++n)
      makeTree(top + "/d" + std::to_string(n), width, depth - 1, files);
  }
  void makeTeamDirectory() {
    shell->mkdir("team");
    shell->setxattr("team", kDefaultAclName, teamAcl());
    for (uint32_t n = 0; n < kRepetitions; ++n) shell->touch("team/" + std::to_string(n));
  }
  uint32_t du(const std::string& top) {
    return shell->walk(top, [this](auto& path) { shell->stat(path); });
  }

  std::optional<ShellModel> shell;
};

TEST(CommandCosts, NamesInANewDirectoryCostNothing) {
  CommandCosts c;
  auto& sh = *c.shell;
  sh.mkdir("d");
  sh.mkdir("d/sub");
  EXPECT_EQ(c.usualCostOf([&](auto& n) { sh.mkdir("d/d" + n); }), kNoRpcs);
  EXPECT_EQ(c.usualCostOf([&](auto& n) { sh.remove("d/d" + n); }), kNoRpcs);
  EXPECT_EQ(c.usualCostOf([&](auto& n) { sh.touch("d/t" + n); }), kNoRpcs);
  EXPECT_EQ(c.usualCostOf([&](auto& n) { sh.rename("d/t" + n, "d/u" + n); }), kNoRpcs);
  EXPECT_EQ(c.usualCostOf([&](auto& n) { sh.rename("d/u" + n, "d/sub/u" + n); }), kNoRpcs);
  EXPECT_EQ(c.usualCostOf([&](auto& n) { sh.rename("d/sub/u" + n, "d/u" + n); }), kNoRpcs);
  EXPECT_EQ(c.usualCostOf([&](auto& n) { sh.remove("d/u" + n); }), kNoRpcs);
  EXPECT_EQ(c.usualCostOf([&](auto& n) { sh.symlink("target" + n, "d/l" + n); }), kNoRpcs);
  EXPECT_EQ(c.usualCostOf([&](auto& n) { EXPECT_EQ(sh.readlink("d/l" + n), "target" + n); }),
            kNoRpcs);
  EXPECT_EQ(c.usualCostOf([&](auto& n) { EXPECT_FALSE(sh.exists("d/none" + n)); }), kNoRpcs);
}

TEST(CommandCosts, ASmallFileCostsOneRpcToAStore) {
  CommandCosts c;
  auto& sh = *c.shell;
  sh.mkdir("d");
  sh.mkdir("shared");
  sh.setxattr("shared", kDefaultAclName, teamAcl());
  EXPECT_EQ(c.usualCostOf([&](auto& n) { sh.echo("text\n", "d/f" + n); }), kOneStoreRpc);
  EXPECT_EQ(c.usualCostOf([&](auto& n) { sh.stat("d/f" + n); }), kNoRpcs);
  EXPECT_EQ(c.usualCostOf([&](auto& n) { EXPECT_EQ(sh.cat("d/f" + n), "text\n"); }), kNoRpcs);
  EXPECT_EQ(c.usualCostOf([&](auto& n) { sh.chmod("d/f" + n, 0600); }), kNoRpcs);
  auto withAcl = [&](auto& n) {
    sh.echo("text\n", "shared/f" + n);
    sh.chmod("shared/f" + n, 0640);
  };
  EXPECT_EQ(c.usualCostOf(withAcl), kOneStoreRpc);
  auto dd = [&](auto& n) {
    auto file = sh.create("d/w" + n);
    for (uint64_t at = 0; at < 30'000; at += 3'000) sh.pwrite(file, at, std::string(3'000, 0));
    sh.close(file);
  };
  EXPECT_EQ(c.usualCostOf(dd), kOneStoreRpc);
}

TEST(CommandCosts, ManySmallFilesShareTheirRpcs) {
  CommandCosts c;
  for (uint32_t n = 0; n < 5; ++n) {
    c.shell->syncMount();
    auto cost = c.costOf([&]() { c.makeFiles("e" + std::to_string(n), 60); });
    EXPECT_LE(cost.names, 12U);
    EXPECT_LE(cost.stores, 30U);
  }
}

TEST(CommandCosts, SqliteQueriesLockAndReadLocally) {
  constexpr uint64_t kPending = 1U << 30, kSharedFirst = kPending + 2, kSharedLast = kPending + 511;
  CommandCosts c;
  auto& sh = *c.shell;
  sh.mkdir("d");
  sh.echo(std::string(8192, 'x'), "d/db");
  sh.syncMount();
  auto fiftyQueries = [&](auto&) {
    auto db = sh.open("d/db", O_RDWR);
    sh.pread(db, 0, 100);
    for (int query = 0; query < 50; ++query) {
      sh.lock(db, LockKind::READ, kPending, kPending);
      sh.lock(db, LockKind::READ, kSharedFirst, kSharedLast);
      sh.lock(db, LockKind::NONE, kPending, kPending);
      EXPECT_FALSE(sh.exists("d/db-journal"));
      sh.pread(db, 24, 16);  // the change counter
      EXPECT_FALSE(sh.exists("d/db-wal"));
      sh.fstat(db);
      if (query == 0) sh.pread(db, 0, 8192);
      sh.lock(db, LockKind::NONE, 0, kLockEnd);
    }
    sh.close(db);
  };
  EXPECT_EQ(c.usualCostOf(fiftyQueries), kNoRpcs);
}

TEST(CommandCosts, WhatAnotherMountHasReadOnceCostsNothing) {
  CommandCosts c;
  c.makeFiles("d", kRepetitions);
  c.makeLinks("d", kRepetitions);
  c.shell->mkdir("d/sub");
  c.shell->syncMount();
  ShellModel other(c, 1);
  for (uint32_t n = 0; n < kRepetitions; ++n) other.cat("d/f" + std::to_string(n));
  other.listLong("d");
  c.pass(1'000);  // the access times are committed
  other.listLong("d");
  EXPECT_EQ(c.usualCostOf([&](auto& n) { other.stat("d/f" + n); }, 1), kNoRpcs);
  EXPECT_EQ(c.usualCostOf([&](auto&) { EXPECT_EQ(other.listLong("d"), 41U); }, 1), kNoRpcs);
  EXPECT_EQ(c.usualCostOf([&](auto& n) { EXPECT_EQ(other.cat("d/f" + n), "text\n"); }, 1), kNoRpcs);
}

TEST(CommandCosts, AnOldDirectoryCostsAsLittleOnceItIsListed) {
  CommandCosts c;
  c.makeFiles("d", kRepetitions);
  c.makeLinks("d", kRepetitions);
  c.remount();
  auto& sh = *c.shell;
  sh.listLong("d");
  auto cat = c.usualCostOf([&](auto& n) { EXPECT_EQ(sh.cat("d/f" + n), "text\n"); });
  EXPECT_EQ(cat, kNoRpcs);
  EXPECT_EQ(c.usualCostOf([&](auto& n) { sh.remove("d/f" + n); }), kNoRpcs);
  EXPECT_EQ(c.usualCostOf([&](auto& n) { sh.rename("d/l" + n, "d/k" + n); }), kNoRpcs);
  EXPECT_EQ(c.usualCostOf([&](auto& n) { sh.mkdir("d/n" + n); }), kNoRpcs);
}

TEST(CommandCosts, ADirectoryWithMoreFilesThanAMountMayLease) {
  constexpr uint32_t kFiles = 20'000;
  CommandCosts c;
  c.shell->mkdir("large");
  c.makeEmptyFiles("large", kFiles);
  c.remount();
  EXPECT_LE(c.costOf([&]() { EXPECT_EQ(c.du("large"), kFiles); }).names, 1'200U);
  auto chmodAll = [&]() {
    c.shell->walk("large", [&](auto& path) { c.shell->chmod(path, 0664); });
  };
  EXPECT_LE(c.costOf(chmodAll).names, 2'500U);
}

TEST(CommandCosts, AclsAreListedFromMemory) {
  CommandCosts c;
  c.makeTeamDirectory();
  c.remount();
  ShellModel other(c, 1);
  EXPECT_EQ(c.usualCostOf([&](auto&) { other.listLong("team"); }, 1), kNoRpcs);
  EXPECT_TRUE(other.hasXattr("team/7", kAccessAclName));
}

TEST(CommandCosts, AclsStayCachedAcrossNewAccessTimesAndNames) {
  CommandCosts c;
  c.makeTeamDirectory();
  c.remount();
  ShellModel member(c, 0, {.uid = 1234, .gid = kTeamGid});
  auto each = [](auto command) {
    for (uint32_t n = 0; n < kRepetitions; ++n) command(std::to_string(n));
  };
  auto catAll = [&]() { each([&](const auto& n) { member.cat("team/" + n); }); };
  catAll();
  each([&](const auto& n) { c.shell->stat("team/" + n); });
  c.pass(1'000);  // the access times are committed
  EXPECT_LE(c.costOf(catAll).names, 5U);
  c.shell->setxattr("team", kAccessAclName, teamAcl());
  auto mkfifo = [&]() {
    each([&](const auto& n) { member.mknod("team/p" + n, schema::Kind::FIFO); });
  };
  EXPECT_LE(c.costOf(mkfifo).names, 30U);
}

TEST(CommandCosts, WalksOf400Directories) {
  CommandCosts c;
  c.makeTree("found", 7, 3, 1);
  c.makeTree("summed", 7, 3, 1);
  c.remount();
  auto find = [&]() { EXPECT_EQ(c.shell->walk("found", [](auto&) {}), 799U); };
  EXPECT_LE(c.costOf(find).names, 80U);
  c.remount();
  auto du = [&]() { EXPECT_EQ(c.du("summed"), 799U); };
  EXPECT_LE(c.costOf(du).names, 80U);
  c.pass(1'000);  // the access times are committed
  EXPECT_LE(c.costOf(du).names, 10U);
}

TEST(CommandCosts, TarOf200Files) {
  CommandCosts c;
  c.makeFiles("archived", 200);
  c.remount();
  auto archive = [&](auto& path) {
    c.shell->stat(path);
    EXPECT_EQ(c.shell->cat(path), "text\n");
    c.shell->stat(path);  // whether it has changed meanwhile
  };
  EXPECT_LE(c.costOf([&]() { EXPECT_EQ(c.shell->walk("archived", archive), 200U); }).names, 60U);
}

TEST(CommandCosts, RemovingATreeOf156Directories) {
  CommandCosts c;
  c.makeTree("removed", 5, 3, 2);
  c.remount();
  auto removeAll = [&]() {
    c.shell->walk("removed", [&](auto& path) { c.shell->remove(path); });
    c.shell->remove("removed");
  };
  EXPECT_LE(c.costOf(removeAll).names, 150U);
}

TEST(CommandCosts, ALongListingOf200Links) {
  CommandCosts c;
  c.shell->mkdir("links");
  c.makeLinks("links", 200);
  c.remount();
  EXPECT_LE(c.costOf([&]() { EXPECT_EQ(c.shell->listLong("links"), 200U); }).names, 30U);
}

TEST(CommandCosts, AListingOf5000FilesInSmallBuffersWithAStatOfEach) {
  CommandCosts c;
  c.shell->mkdir("flat");
  c.makeEmptyFiles("flat", 5'000);
  c.remount();
  auto stat = [&](auto& entry) { c.shell->stat(entry.path); };
  EXPECT_LE(c.costOf([&]() { c.shell->list("flat", true, stat, 4096); }).names, 40U);
}

TEST(CommandCosts, AThousandStatfsCalls) {
  CommandCosts c;
  auto loop = [&]() {
    for (int n = 0; n < 1'000; ++n) c.shell->statfs();
  };
  EXPECT_EQ(c.costOf(loop), (Rpcs{1, 0}));
}

TEST(CommandCosts, Importing270PythonModulesFrom6Packages) {
  struct Module {
    std::string package, name;
    std::string source() const { return package + "/" + name + ".py"; }
    std::string compiled() const { return package + "/__pycache__/" + name + ".pyc"; }
  };
  CommandCosts c;
  SimRandom random(1);
  auto shuffle = [&](std::vector<Module>& modules) {
    for (size_t n = modules.size(); n > 1; --n) std::swap(modules[n - 1], modules[random.below(n)]);
  };
  std::vector<Module> all, imported;
  c.shell->mkdir("python");
  c.shell->mkdir("other");
  for (int p = 0; p < 6; ++p) {
    auto package = "python/p" + std::to_string(p);
    c.shell->mkdir(package);
    c.shell->mkdir(package + "/__pycache__");
    all.push_back({package, "__init__"});
    for (int m = 0; m < 60; ++m) {
      all.push_back({package, "m" + std::to_string(m)});
      if (m % 4 != 0) imported.push_back(all.back());
    }
  }
  // Mixed with other files, so that neighbouring inode numbers say nothing about the next import.
  shuffle(all);
  uint32_t others = 0;
  for (auto& module : all) {
    c.shell->echo(std::string(30, 's'), module.source());
    c.shell->echo(std::string(600, 'c'), module.compiled());
    for (int n = 0; n < 14; ++n) c.shell->mknod("other/" + std::to_string(others++));
  }
  shuffle(imported);
  c.remount();

  auto& sh = *c.shell;
  auto load = [&](const Module& module) {
    sh.stat(module.source());
    EXPECT_EQ(sh.cat(module.compiled()).size(), 600U);
  };
  auto cost = c.costOf([&]() {
    sh.list("python", false, [](auto&) {});
    std::set<std::string> loaded;
    for (auto& module : imported) {
      if (loaded.insert(module.package).second) {
        for (const auto* suffix : {".cpython.so", ".abi3.so", ".so"})
          EXPECT_FALSE(sh.exists(module.package + "/__init__" + suffix));
        load({module.package, "__init__"});
        sh.list(module.package, false, [](auto&) {});
      }
      sh.stat(module.package);
      load(module);
    }
  });
  EXPECT_LE(cost.names + cost.stores, 100U);
}

TEST(CommandCosts, ARootSquashClientCreates500Files) {
  CommandCosts c;
  c.shell->mkdir("public", 01777);
  c.shell->syncMount();
  c.restartClientAs(0, Role::CLIENT, {.rootSquash = true});
  c.shell.emplace(c, 0);
  EXPECT_LE(c.costOf([&]() { c.makeFiles("public/new", 500); }).names, 100U);
}

TEST(CommandCosts, M10SequentialReadsOf128KiBFetchLargerPieces) {
  constexpr uint32_t kMiB = 1U << 20, kReadBytes = 128U << 10;
  History c({.stores = 1, .clients = 2, .replicas = 1, .delaysNames = true});
  ShellModel writer(c, 0), reader(c, 1);
  auto file = writer.create("big");
  for (uint64_t at = 0; at < 16 * kMiB; at += kMiB) writer.pwrite(file, at, std::string(kMiB, 'x'));
  writer.close(file);
  file = reader.open("big");
  for (uint64_t at = 0; at < 12 * kMiB; at += kReadBytes)
    ASSERT_EQ(reader.pread(file, at, kReadBytes).size(), kReadBytes);
  EXPECT_LE(c.storeCalls(1), 50U);
}

TEST(CommandCosts, ParallelDirectWritesShareTheirRpcs) {
  constexpr uint32_t kThreads = 32, kRounds = 10, kPageBytes = 4096;
  CommandCosts c;
  c.configureClient = [](uint32_t, VfsOptions& options) { options.parallelDirectWrites = true; };
  c.remount();
  c.client(0).kernel->traits().release = KernelTraits::LINUX_6_12;  // Linux 6.1 cannot do this.
  auto made = *c.get(c.vfs(0).create(kRootInode, "f", 0644, O_RDWR | O_CREAT | O_DIRECT, {}));
  ASSERT_TRUE(made.opened.parallelWrites);
  SetAttr size{.size = true, .to = {.size = kThreads * kPageBytes}};
  ASSERT_TRUE(c.get(c.vfs(0).setattr(made.attr.ino, size, made.opened.handle, {})).ok());
  auto thread = [](History& of, FileHandle handle, uint32_t page) -> Task<void> {
    for (uint32_t round = 0; round < kRounds; ++round) {
      co_await of.client(0).kernel->traits().scheduled();
      auto data = kj::heapArray(asBytes(std::string(kPageBytes, 'x')));
      WriteHow how{.direct = true};
      auto written =
          co_await of.vfs(0).write(handle, page * kPageBytes, kj::mv(data), how, nullptr);
      EXPECT_TRUE(written.ok());
    }
  };
  auto allThreads = [&]() {
    auto threads = kj::heapArrayBuilder<kj::Promise<void>>(kThreads);
    for (uint32_t page = 0; page < kThreads; ++page)
      threads.add(thread(c, made.opened.handle, page));
    EXPECT_TRUE(c.done(60'000, kj::joinPromises(threads.finish())));
  };
  EXPECT_LE(c.costOf(allThreads).stores, 200U) << "into a hole";
  EXPECT_LE(c.costOf(allThreads).stores, 200U) << "over stored bytes";
}

}  // namespace
}  // namespace dfs
