// Many clients that read one tree: files that are watched through their directories (M8), announced access times (M11), and listings
// ahead of lookups (M13).

#include "tests/sim/history.h"

#include <map>
#include <string>
#include <vector>

namespace dfs {
namespace {

struct DataSet : History {
  using Name = std::pair<InodeId, std::string>;

  explicit DataSet(uint64_t seed = 7, bool delaysNames = true)
      : History({.stores = 1, .clients = 3, .replicas = 1, .delaysNames = delaysNames}, true,
                seed) {
    pass(2'000);
  }

  InodeId makeFile(uint32_t client, const Name& name) {
    auto made = *get(vfs(client).create(name.first, name.second, 0644, O_RDWR | O_EXCL, {}));
    EXPECT_EQ(write(client, made.opened.handle, "text"), Errno::OK);
    EXPECT_EQ(get(vfs(client).release(made.opened.handle)), Errno::OK);
    return names[name] = made.attr.ino;
  }
  InodeId makeDirectory(InodeId parent, const std::string& name, size_t files) {
    auto directory = get(vfs(0).mkdir(parent, name, 0777, {}))->ino;
    for (size_t i = 0; i < files; ++i) makeFile(0, {directory, std::to_string(i)});
    return directory;
  }
  void remountWriter() {
    get(vfs(0).detach().then([]() { return 0; }));
    killClient(0);
    startClient(0);
    pass(3'000);
  }
  void list(uint32_t client, InodeId directory) {
    auto handle = *get(vfs(client).opendir(directory));
    EXPECT_TRUE(get(vfs(client).readdir(directory, handle, 0, 1000, true)).ok());
    vfs(client).releasedir(handle);
  }
  Attr stat(uint32_t client, InodeId ino) { return *get(vfs(client).getattr(ino)); }
  void readFile(uint32_t client, InodeId ino) {
    stat(client, ino);
    auto handle = get(vfs(client).open(ino, O_RDONLY, {}))->handle;
    EXPECT_TRUE(get(vfs(client).read(handle, 0, 100)).ok());
    EXPECT_EQ(get(vfs(client).release(handle)), Errno::OK);
  }

  std::map<Name, InodeId> names;
};

TEST(DataSetHistories, M11AnotherMountsReadsCostNoCachedState) {
  DataSet h;
  auto directory = h.makeDirectory(kRootInode, "set", 50);
  h.remountWriter();
  for (uint32_t client : {1, 2}) h.list(client, directory);
  h.pass(2'000);
  auto calls = h.nameCalls(2);
  for (const auto& [name, ino] : h.names) h.readFile(1, ino);
  h.pass(2'000);
  for (const auto& [name, ino] : h.names) {
    auto attr = h.stat(2, ino);
    EXPECT_GT(attr.atime, attr.ctime);
    EXPECT_EQ(attr.atime, h.stat(0, ino).atime);
    h.readFile(2, ino);
  }
  h.pass(2'000);
  EXPECT_EQ(h.nameCalls(2), calls);
}

TEST(DataSetHistories, M11AnUnreachableMountDelaysNoAccessTime) {
  DataSet h;
  auto directory = h.makeDirectory(kRootInode, "set", 5);
  h.remountWriter();
  h.list(2, directory);
  h.pass(2'000);
  h.isolate(h.clientName(2));
  auto file = h.names.begin()->second;
  h.readFile(1, file);
  h.pass(700);
  EXPECT_GT(h.stat(0, file).atime, h.stat(0, file).ctime);
}

TEST(DataSetHistories, M8AChangedFileCostsAReaderOnlyThatFile) {
  DataSet h;
  auto directory = h.makeDirectory(kRootInode, "set", 50);
  h.remountWriter();
  h.list(1, directory);
  h.pass(2'000);
  auto changed = h.names.begin()->second;
  EXPECT_EQ(h.write(0, h.get(h.vfs(0).open(changed, O_RDWR, {}))->handle, "longer"), Errno::OK);
  EXPECT_EQ(h.stat(1, changed).size, 6U);
  auto calls = h.nameCalls(1);
  for (const auto& [name, ino] : h.names) {
    if (ino != changed) h.stat(1, ino);
  }
  EXPECT_EQ(h.nameCalls(1), calls);
}

TEST(DataSetHistories, M8ListedFilesAreNeverStale) {
  // Method: random changes, moves and links of files that all clients keep listing, against a table.
  struct State {
    uint32_t mode = 0644, nlink = 1;
    uint64_t size = 4;
  };
  for (uint64_t seed = 1; seed <= 12 && !HasFailure(); ++seed) {
    DataSet h(seed, seed % 3 != 0);
    SimRandom random(seed);
    std::vector<InodeId> directories;
    for (const auto* name : {"a", "b", "c"})
      directories.push_back(h.makeDirectory(kRootInode, name, 30));
    h.remountWriter();
    std::map<InodeId, State> model;
    for (int step = 0; step < 250 && !HasFailure(); ++step) {
      uint32_t by = random.below(3);
      auto& vfs = h.vfs(by);
      auto [name, ino] = *std::next(h.names.begin(), random.below(h.names.size()));
      DataSet::Name other{directories[random.below(3)], "new" + std::to_string(step)};
      // Only the third client leaves some directories unlisted.
      h.list(random.below(2), other.first);
      if (random.chance(10)) h.list(2, directories[0]);
      SetAttr set;
      switch (random.below(7)) {
        case 0:
          set.mode = true;
          set.to.mode = model[ino].mode ^= 1;
          ASSERT_TRUE(h.get(vfs.setattr(ino, set, nullptr, {})).ok());
          break;
        case 1: {
          auto handle = h.get(vfs.open(ino, O_RDWR, {}))->handle;
          ASSERT_EQ(h.write(by, handle, std::string(++model[ino].size, 'x')), Errno::OK);
          ASSERT_EQ(h.get(vfs.release(handle)), Errno::OK);
          break;
        }
        case 2:
          ASSERT_EQ(h.get(vfs.rename(name.first, name.second, other.first, other.second, 0, {})),
                    Errno::OK);
          h.names.erase(name);
          h.names[other] = ino;
          break;
        case 3:
          ASSERT_TRUE(h.get(vfs.link(ino, other.first, other.second, {})).ok());
          h.names[other] = ino;
          ++model[ino].nlink;
          break;
        case 4:
          if (model[ino].nlink == 1) break;
          ASSERT_EQ(h.get(vfs.unlink(name.first, name.second, {})), Errno::OK);
          h.names.erase(name);
          --model[ino].nlink;
          break;
        case 5:
          ino = h.makeFile(by, other);
          break;
        default:
          h.readFile(by, ino);
          h.pass(random.below(1'000));
      }
      auto attr = h.stat(random.below(3), ino);
      EXPECT_EQ(std::tuple(attr.mode, attr.nlink, attr.size),
                std::tuple(model[ino].mode, model[ino].nlink, model[ino].size))
          << "seed " << seed << ", step " << step;
    }
    h.pass(10'000);
    for (const auto& [name, ino] : h.names) {
      for (uint32_t client : {1, 2})
        EXPECT_EQ(h.stat(client, ino).atime, h.stat(0, ino).atime) << seed;
    }
  }
}

TEST(DataSetHistories, M13ListingsComeAheadOfASearchForModules) {
  DataSet h;
  std::vector<InodeId> packages;
  for (int i = 0; i < 60; ++i) {
    auto parent = i < 6 ? kRootInode : packages[i % 6];
    packages.push_back(h.makeDirectory(parent, "package" + std::to_string(i), 5));
    h.makeDirectory(packages.back(), "compiled", 5);
  }
  h.remountWriter();
  auto calls = h.nameCalls(1);
  for (auto package : packages) {
    for (int i = 0; i < 5; ++i) {
      EXPECT_TRUE(h.get(h.vfs(1).lookup(package, std::to_string(i))).ok());
      auto compiled = h.get(h.vfs(1).lookup(package, "compiled"))->ino;
      EXPECT_TRUE(h.get(h.vfs(1).lookup(compiled, std::to_string(i))).ok());
    }
  }
  EXPECT_LE(h.nameCalls(1) - calls, 60U);  // for 120 directories
}

}  // namespace
}  // namespace dfs
