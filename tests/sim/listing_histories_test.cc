// Listings, and what is fetched with them and ahead of them: it costs few RPCs, is never stale, and disturbs no other mount.

#include "tests/sim/history.h"

#include <gtest/gtest.h>

#include <fcntl.h>

#include <map>
#include <string>
#include <vector>

namespace dfs {
namespace {

struct TreeWalks : History {
  // Client 0 builds trees in `home`.
  explicit TreeWalks(uint32_t members = 1, uint64_t seed = 7, uint64_t memoryBytes = kMountMemory)
      : History({.stores = 1,
                 .clients = 2,
                 .replicas = 1,
                 .delaysNames = true,
                 .nameservers = members,
                 .mountMemoryBytes = memoryBytes},
                true, seed) {
    pass(2'000);
    home = get(vfs(0).mkdir(kRootInode, "home", 0777, {}))->ino;
  }

  Task<bool> fillTree(InodeId directory, uint32_t width, uint32_t depth, uint32_t files) {
    for (uint32_t n = 0; n < files; ++n) {
      auto made = co_await vfs(0).mknod(directory, "f" + std::to_string(n), schema::Kind::FILE,
                                        0644, 0, Caller());
      EXPECT_TRUE(made.ok());
    }
    for (uint32_t n = 0; depth > 0 && n < width; ++n) {
      auto made = co_await vfs(0).mkdir(directory, "d" + std::to_string(n), 0755, Caller());
      co_await fillTree(made->ino, width, depth - 1, files);
    }
    co_return true;
  }
  void forgetEverything() {
    // Afterwards no client caches or holds anything.
    EXPECT_EQ(get(vfs(0).fsync(kRootInode, false)), Errno::OK);
    pass(70'000);
    killNames();
    startNames();
    EXPECT_TRUE(waitHealthy(60'000));
    pass(5'000);
  }
  void makeTree(uint32_t width, uint32_t depth, uint32_t files) {
    get<bool>(fillTree(home, width, depth, files));
    forgetEverything();
  }
  InodeId find(uint32_t i, const std::vector<std::string>& path) {
    auto ino = get(vfs(i).lookup(kRootInode, "home"))->ino;
    for (const auto& name : path) ino = get(vfs(i).lookup(ino, name))->ino;
    return ino;
  }
  Task<std::vector<Listing>> list(uint32_t i, InodeId directory, bool attrs = true) {
    // As a kernel does with a buffer of 4 KiB, but without the dots.
    auto handle = co_await vfs(i).opendir(directory);
    std::vector<Listing> all;
    for (uint64_t cookie = 0;;) {
      auto page = co_await vfs(i).readdir(directory, *handle, cookie, 26, attrs);
      if (page->empty()) break;
      cookie = page->back().cookie;
      for (auto& entry : *page) {
        if (entry.name != "." && entry.name != "..") all.push_back(kj::mv(entry));
      }
    }
    vfs(i).releasedir(*handle);
    co_return kj::mv(all);
  }
  std::vector<Listing> listed(uint32_t i, InodeId directory, bool attrs = true) {
    return get<std::vector<Listing>>(list(i, directory, attrs));
  }
  template <typename Work> uint64_t callsFor(uint32_t i, Work work) {
    auto before = nameCalls(i);
    work();
    return nameCalls(i) - before;
  }

  InodeId home;
};

TEST(ListingHistories, D6ALeaseThatComesWithAListingAndForAWriteIsReturnedWithTheData) {
  TreeWalks c;
  c.makeTree(0, 0, 2);
  auto file = c.find(1, {"f0"});
  auto handle = c.get(c.vfs(1).open(file, O_RDWR, {}))->handle;
  ASSERT_EQ(c.get(c.vfs(1).unlink(c.home, "f1", {})), Errno::OK);  // brings the directory's lease
  kj::Promise<std::vector<Listing>> listing = c.list(1, c.home);
  c.world.scope.poll();  // its request goes first
  ASSERT_EQ(c.write(1, handle, "text"), Errno::OK);
  EXPECT_EQ(c.get(kj::mv(listing)).size(), 1U);
  EXPECT_EQ(c.get(c.vfs(0).getattr(file))->size, 4U);
}

TEST(ListingHistories, M6PagesDoNotFollowTheKernelsBuffer) {
  TreeWalks c;
  c.makeTree(0, 0, 2'500);
  std::vector<Listing> entries;
  // The first page comes twice: for its names, and for its attributes.
  EXPECT_LE(c.callsFor(1, [&]() { entries = c.listed(1, c.home); }), 4U);
  ASSERT_EQ(entries.size(), 2'500U);
  for (size_t n = 26; n < entries.size(); ++n) EXPECT_TRUE(entries[n].attr != nullptr) << n;
}

TEST(ListingHistories, M6PagesGrowAgainAfterAChangeAmidTheListing) {
  TreeWalks c;
  c.makeTree(0, 0, 1'500);
  auto handle = *c.get(c.vfs(1).opendir(c.home));
  auto page = *c.get(c.vfs(1).readdir(c.home, handle, 0, 26, false));
  ASSERT_EQ(c.get(c.vfs(0).unlink(c.home, page.back().name, {})), Errno::OK);
  size_t seen = 0;
  auto before = c.nameCalls(1);
  while (!page.empty()) {
    seen += page.size();
    page = *c.get(c.vfs(1).readdir(c.home, handle, page.back().cookie, 26, false));
  }
  EXPECT_EQ(seen, 1'502U);
  EXPECT_LE(c.nameCalls(1) - before, 5U);
}

TEST(ListingHistories, ShortLinkTargetsComeWithListingsAndLookups) {
  TreeWalks c;
  auto targetOf = [](const std::string& name) { return std::string(std::stoul(name), 'x'); };
  for (const auto* name : {"1", "2", "256", "257", "4095"})
    ASSERT_TRUE(c.get(c.vfs(0).symlink(c.home, name, targetOf(name), {})).ok());
  c.forgetEverything();
  auto callsToRead = [&](InodeId link, const std::string& name) {
    return c.callsFor(1, [&]() { EXPECT_EQ(*c.get(c.vfs(1).readlink(link)), targetOf(name)); });
  };
  EXPECT_EQ(callsToRead(c.find(1, {"1"}), "1"), 0U);
  auto entries = c.listed(1, c.home);
  ASSERT_EQ(entries.size(), 5U);
  for (auto& entry : entries)
    EXPECT_EQ(callsToRead(entry.ino, entry.name), std::stoul(entry.name) > 256 ? 1U : 0U);
}

}  // namespace
}  // namespace dfs
