// Listings, and what is fetched with them and ahead of them: it costs few RPCs, is never stale, and disturbs no other mount.

#include "tests/sim/cold_history.h"
#include "tests/sim/restricted_history.h"
#include "tests/sim/world/world.h"

#include <gtest/gtest.h>

#include <fcntl.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace dfs {
namespace {

struct TreeWalks : ColdHistory {
  using ColdHistory::ColdHistory;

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
  Task<uint32_t> walk(uint32_t i, InodeId directory, uint32_t levels = UINT32_MAX) {
    // As du does. Returns the number of entries.
    auto entries = co_await list(i, directory);
    uint32_t count = entries.size();
    for (auto& entry : entries) {
      if (entry.kind != schema::Kind::DIRECTORY || levels == 0) continue;
      auto below = co_await walk(i, entry.ino, levels - 1);
      count += below;
    }
    co_return count;
  }
  Task<bool> removeAll(uint32_t i, InodeId directory, bool filesFirst) {
    // As rm -rf does, with a kernel that forgets what is removed.
    co_await world.time.timer.afterDelay(5 * kj::MILLISECONDS);
    auto entries = co_await list(i, directory);
    std::stable_partition(entries.begin(), entries.end(), [filesFirst](auto& entry) {
      return (entry.kind == schema::Kind::FILE) == filesFirst;
    });
    for (auto& entry : entries) {
      bool isDirectory = entry.kind == schema::Kind::DIRECTORY;
      if (isDirectory) co_await removeAll(i, entry.ino, filesFirst);
      auto removing = isDirectory ? vfs(i).rmdir(directory, entry.name, {})
                                  : vfs(i).unlink(directory, entry.name, {});
      auto err = co_await kj::mv(removing);
      EXPECT_EQ(err, Errno::OK);
      if (entry.attr != nullptr) vfs(i).forget(entry.ino, 1);
    }
    co_return true;
  }
  template <typename Work> uint64_t callsFor(uint32_t i, Work work) {
    auto before = nameCalls(i);
    work();
    return nameCalls(i) - before;
  }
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

TEST(ListingHistories, D6ARetriedCreateDoesNotReturnTheLeaseThatAListingHasBrought) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    SCOPED_TRACE(seed);
    TreeWalks c(1, seed);
    c.makeTree(0, 0, 2);
    ASSERT_EQ(c.get(c.vfs(1).unlink(c.home, "f1", {})), Errno::OK);  // brings the lease
    auto handle = *c.get(c.vfs(1).opendir(c.home));
    c.world.network.cut("names", c.clientName(1));
    auto making =
        c.vfs(1).mknod(c.home, "new", schema::Kind::FILE, 0644, 0, {}).eagerlyEvaluate(nullptr);
    auto listing = c.vfs(1).readdir(c.home, handle, 2, 100, true).eagerlyEvaluate(nullptr);
    c.pass(7'000);  // it gives up the connection, and both replies
    c.killNames();
    c.world.network.heal("names", c.clientName(1));
    c.startNames();
    auto made = c.get(kj::mv(making));
    ASSERT_TRUE(made.ok());
    ASSERT_TRUE(c.get(kj::mv(listing)).ok());
    c.pass(2'000);
    ASSERT_TRUE(c.get(c.vfs(1).getattr(made->ino)).ok());
    SetAttr set;
    set.mode = true;
    set.to.mode = 0600;
    ASSERT_TRUE(c.get(c.vfs(1).setattr(made->ino, set, nullptr, {})).ok());
    EXPECT_EQ(c.get(c.vfs(1).fsync(c.home, false)), Errno::OK);
    EXPECT_EQ(c.get(c.vfs(0).getattr(made->ino))->mode, 0600U);
  }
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

TEST(ListingHistories, M13AWalkCostsFarLessThanAnRpcForEachDirectory) {
  for (uint64_t memoryBytes : {uint64_t(kMountMemory), uint64_t(2) << 20}) {
    TreeWalks c(1, 7, memoryBytes);
    c.makeTree(7, 3, 2);  // 400 directories
    auto calls = c.callsFor(1, [&]() { EXPECT_EQ(c.get<uint32_t>(c.walk(1, c.home)), 1'199U); });
    EXPECT_LE(calls, 50U) << memoryBytes;
  }
}

TEST(ListingHistories, M13AWalkThatStopsHasFetchedLittleMoreAndMovedNoAccessTime) {
  TreeWalks c;
  c.makeTree(6, 3, 0);
  std::vector<InodeId> second;
  second.reserve(36);
  for (int n = 0; n < 36; ++n)
    second.push_back(c.find(0, {"d" + std::to_string(n / 6), "d" + std::to_string(n % 6)}));
  EXPECT_EQ(c.get<uint32_t>(c.walk(1, c.home, 1)), 42U);
  c.pass(2'000);
  EXPECT_EQ(c.callsFor(1, [&]() { c.pass(6'000); }), 0U);
  for (auto ino : second) {
    auto attr = *c.get(c.vfs(0).getattr(ino));
    EXPECT_EQ(attr.atime, attr.btime);
  }
  for (auto ino : second) {
    EXPECT_GT(c.callsFor(1, [&]() { c.listed(1, ino); }), 0U) << "the next level was fetched";
    c.pass(6'000);
  }
}

TEST(ListingHistories, M13AWriterKeepsItsLeaseAndIsNotWaitedFor) {
  TreeWalks c;
  c.makeTree(5, 2, 8);
  auto busy = c.find(0, {"d3", "d1"});
  for (const auto* name : {"f0", "f1"})
    ASSERT_EQ(c.get(c.vfs(0).unlink(busy, name, {})), Errno::OK);
  c.pass(200);
  c.isolate(c.clientName(0));
  std::vector<InodeId> stack{c.home};
  while (!stack.empty()) {
    auto entries = c.get<std::vector<Listing>>(c.list(1, stack.back()), 200);
    stack.pop_back();
    for (auto n = entries.size(); n-- > 0;) {
      if (entries[n].kind == schema::Kind::DIRECTORY && entries[n].ino != busy)
        stack.push_back(entries[n].ino);
    }
  }
  auto ahead = c.statistics(0)["name"]["ahead"].get<uint64_t>();
  EXPECT_EQ(c.get(c.vfs(0).unlink(busy, "f2", {})), Errno::OK);
  EXPECT_EQ(c.statistics(0)["name"]["ahead"], ahead + 1);
  c.unisolate(c.clientName(0));
  EXPECT_EQ(c.listed(1, busy).size(), 5U);
}

std::map<InodeId, std::set<std::string>> rawListTrees(RawSession& s,
                                                      const std::vector<InodeId>& tops) {
  // In a session of its own, because only one that caches gets listings.
  struct Silent final : schema::Callback::Server {};
  auto attach = s.nameServer.attachRequest();
  fillHello(attach);
  attach.setSession(s.id + 100);
  attach.setFresh(true);
  attach.setRemembers(1);
  attach.setCallback(kj::heap<Silent>());
  auto attached = s.ask(attach);
  EXPECT_EQ(attached.getErr(), Errno::OK);
  auto request = attached.getSession().listTreesRequest();
  auto trees = request.initTrees(tops.size());
  for (unsigned i = 0; i < trees.size(); ++i) {
    trees[i].setIno(tops[i].value);
    trees[i].setLevels(10);
  }
  request.setEntriesMax(1'000);
  request.setOwn(true);
  auto answer = s.ask(request);
  EXPECT_EQ(answer.getErr(), Errno::OK);
  std::map<InodeId, std::set<std::string>> all;
  for (auto listing : answer.getListings()) {
    for (auto entry : listing.getEntries()) {
      all[InodeId(listing.getIno())].insert(textOf(entry.getName()));
      EXPECT_EQ(entry.getGrant(), 0U);
    }
  }
  return all;
}

TEST(ListingHistories, M13ADirectoryThatAnotherMountHoldsIsPassedOver) {
  Restricted c;
  auto held = c.mkdir(c.in, "held");
  c.put(held, "file", "text");
  EXPECT_TRUE(rawListTrees(*c.raw(1), {held}).empty());
  c.pass(70'000);  // the leases go back
  EXPECT_TRUE(rawListTrees(*c.raw(1), {held}).contains(held));
}

TEST(ListingHistories, M13ARestrictedMachineGetsOnlyWhatItMayList) {
  Restricted c;
  std::vector<InodeId> tops{c.in, c.out, kRootInode, c.secret};
  for (uint32_t mode : {0700, 0711, 0744, 0755}) {
    auto directory = c.mkdir(c.in, std::to_string(mode), mode);
    auto below = c.mkdir(directory, "below");
    c.put(below, "file", "text");
    tops.insert(tops.end(), {directory, below});
  }
  c.restrict({.path = "/in", .fixedUser = true, .uid = 1000, .gid = 1000});
  c.pass(70'000);  // the leases go back
  auto s = c.raw(1);
  std::set<InodeId> listed;
  for (auto& [ino, names] : rawListTrees(*s, tops)) listed.insert(ino);
  EXPECT_EQ(listed, (std::set<InodeId>{c.in, tops[7], tops[10], tops[11]}));
}

class WalkOracle {
  // Two mounts change a tree and walk it, one step at a time, while what they fetch ahead is in flight. Every answer is exact.
 public:
  explicit WalkOracle(uint64_t seed) : c_(seed % 2 == 0 ? 3 : 1, seed), random_(seed) {
    tree_[c_.home];
    while (tree_.size() < 60) create(0, anyDirectory());
    c_.forgetEverything();
  }

  void step() {
    auto i = static_cast<uint32_t>(random_.below(2));
    auto kind = random_.below(1'000);
    if (kind < 5) return failOver();
    if (kind < 10) return changeWhileAway(i);
    if (kind < 150) return change(i);
    for (auto steps = random_.below(4) + 1; steps > 0; --steps) walkOn(i);
  }
  uint32_t listedAhead() const { return listedAhead_; }

 private:
  struct Entry {
    InodeId ino;
    uint32_t mode;
  };

  InodeId anyDirectory() { return std::next(tree_.begin(), random_.below(tree_.size()))->first; }
  void create(uint32_t i, InodeId directory) {
    auto name = "n" + std::to_string(++names_);
    auto kind = random_.chance(40) ? schema::Kind::DIRECTORY : schema::Kind::FILE;
    auto made = *c_.get(c_.vfs(i).mknod(directory, name, kind, 0755, 0, {}));
    tree_.at(directory)[name] = {made.ino, made.mode};
    if (kind == schema::Kind::DIRECTORY) tree_[made.ino];
  }
  void change(uint32_t i) {
    // Often where a walk is about to come.
    const auto& stack = stacks_.at(random_.below(2));
    auto directory = stack.empty() || random_.chance(40) ? anyDirectory() : stack.back();
    if (!tree_.contains(directory)) return;
    auto& entries = tree_.at(directory);
    if (entries.empty() || random_.chance(35)) return create(i, directory);
    auto entry = std::next(entries.begin(), random_.below(entries.size()));
    auto ino = entry->second.ino;
    bool isDirectory = tree_.contains(ino);
    if (random_.chance(40) || (isDirectory && !tree_.at(ino).empty())) {
      SetAttr set;
      set.mode = true;
      set.to.mode = entry->second.mode ^= 1;
      ASSERT_TRUE(c_.get(c_.vfs(i).setattr(ino, set, nullptr, {})).ok());
      return;
    }
    auto& vfs = c_.vfs(i);
    ASSERT_EQ(c_.get(isDirectory ? vfs.rmdir(directory, entry->first, {})
                                 : vfs.unlink(directory, entry->first, {})),
              Errno::OK);
    entries.erase(entry);
    tree_.erase(ino);
  }
  void save(uint32_t i) { EXPECT_EQ(c_.get(c_.vfs(i).fsync(kRootInode, false)), Errno::OK); }
  void changeWhileAway(uint32_t away) {
    save(away);
    c_.isolate(c_.clientName(away));
    change(1 - away);
    c_.unisolate(c_.clientName(away));
    auto isBack = [this, away]() {
      auto session = c_.statistics(away)["name"];
      return session["attached"] == true && session["leaseValid"] == true;
    };
    ASSERT_TRUE(c_.passUntil(isBack, 60'000));
  }
  void failOver() {
    for (uint32_t i = 0; i < 2; ++i) save(i);
    for (uint32_t i = 0; i < 2; ++i) walkOn(i);
    auto leader = c_.leader().value_or(0);
    c_.killName(leader);
    c_.startName(leader);
    ASSERT_TRUE(c_.waitHealthy(60'000));
    seen_ = {};
  }
  void walkOn(uint32_t i) {
    auto& stack = stacks_.at(i);
    if (stack.empty()) stack.push_back(c_.home);
    auto directory = stack.back();
    stack.pop_back();
    if (!tree_.contains(directory)) return;
    std::vector<Listing> entries;
    auto calls = c_.callsFor(i, [&]() { entries = c_.listed(i, directory); });
    listedAhead_ += seen_.at(i).insert(directory).second && calls == 0 && !entries.empty();
    const auto& expected = tree_.at(directory);
    ASSERT_EQ(entries.size(), expected.size());
    for (auto n = entries.size(); n-- > 0;) {
      auto found = expected.find(entries[n].name);
      ASSERT_TRUE(found != expected.end()) << entries[n].name;
      EXPECT_EQ(entries[n].ino, found->second.ino);
      KJ_IF_MAYBE(attr, entries[n].attr) EXPECT_EQ(attr->mode, found->second.mode);
      if (entries[n].kind == schema::Kind::DIRECTORY) stack.push_back(entries[n].ino);
    }
  }

  TreeWalks c_;
  SimRandom random_;
  std::map<InodeId, std::map<std::string, Entry>> tree_;
  std::array<std::vector<InodeId>, 2> stacks_;
  std::array<std::set<InodeId>, 2> seen_;  // listed under this leader
  uint32_t names_ = 0;
  uint32_t listedAhead_ = 0;
};

TEST(ListingHistories, M13WalksAmidChangesAndFailoversSeeNothingStale) {
  uint32_t listedAhead = 0;
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    WalkOracle oracle(seed);
    for (int step = 0; step < 600 && !HasFailure(); ++step) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", step " + std::to_string(step));
      oracle.step();
    }
    listedAhead += oracle.listedAhead();
  }
  EXPECT_GT(listedAhead, 80U);
}

TEST(ListingHistories, D6RemovingATreeCostsLessThanAnRpcForEachDirectory) {
  for (bool filesFirst : {true, false}) {
    TreeWalks c(3);
    c.makeTree(5, 3, 2);  // 156 directories
    auto calls = c.callsFor(1, [&]() {
      c.get<bool>(c.removeAll(1, c.home, filesFirst));
      c.pass(3'000);  // until the name server has asked about what was removed
    });
    EXPECT_LE(calls, 100U) << filesFirst;
    EXPECT_EQ(c.statistics(1)["name"]["contradicted"], 0);
    EXPECT_TRUE(c.listed(0, c.home).empty());
  }
}

TEST(ListingHistories, TheFirstLookupInASmallDirectoryBringsItsListingOnceThatPays) {
  TreeWalks c;
  c.makeTree(40, 1, 10);
  auto callsToStat = [&](uint32_t directory) {
    auto ino = c.find(1, {"d" + std::to_string(directory)});
    return c.callsFor(1, [&]() {
      for (int n = 0; n < 10; ++n)
        EXPECT_TRUE(c.get(c.vfs(1).lookup(ino, "f" + std::to_string(n))).ok());
    });
  };
  EXPECT_GE(callsToStat(0), 4U);
  for (uint32_t n = 1; n < 10; ++n) callsToStat(n);
  for (uint32_t n = 10; n < 40; ++n) EXPECT_EQ(callsToStat(n), 1U) << n;
  auto last = c.find(0, {"d39"});
  ASSERT_TRUE(c.get(c.vfs(0).symlink(last, "new", "target", {})).ok());
  EXPECT_TRUE(c.get(c.vfs(1).lookup(last, "new")).ok());
}

TEST(ListingHistories, ALookupBringsARestrictedMachineNoListingThatItMayNotRead) {
  Restricted c;
  auto closed = c.mkdir(c.in, "closed", 0711), open = c.mkdir(c.in, "open", 0755);
  for (auto directory : {closed, open}) c.put(directory, "file", "text");
  c.restrict({.path = "/in", .fixedUser = true, .uid = 1000, .gid = 1000});
  c.pass(70'000);  // the leases go back
  auto s = c.raw(1);
  for (auto directory : {closed, open}) {
    auto request = s->server.lookupRequest();
    request.setParent(directory.value);
    request.setName(asBytes("file"));
    request.setListBelow(100);
    auto answer = s->ask(request);
    EXPECT_EQ(answer.getErr(), Errno::OK);
    EXPECT_EQ(answer.hasListing(), directory == open);
  }
}

}  // namespace
}  // namespace dfs
