// Default quotas and enforced retention rules in the state machine.

#include "nameserver/meta/quotas/quota.h"
#include "nameserver/meta/snapshots/directory_settings.h"
#include "tests/sim/world/world.h"
#include "tests/support/nameserver/test_past_world.h"

namespace dfs {
namespace {

using Enforcement = schema::SetKeeping::Enforcement;

struct RulesWorld : PastWorld {
  explicit RulesWorld(uint32_t format = kNameStoreFormat, uint32_t days = 7)
      : PastWorld(days, 0, format) {}
  Errno setLimit(uint64_t directory, uint64_t bytes, bool each) {
    auto command = [&](auto d) {
      d.initSetQuota().setDirectory(directory);
      d.getSetQuota().initLimit().setBytes(bytes);
      d.getSetQuota().setEach(each);
    };
    return run(command).err;
  }
  Errno setRule(uint64_t directory, std::optional<uint32_t> days, Enforcement how,
                bool admin = true) {
    auto command = [&](auto d) {
      auto set = d.initSetKeeping();
      set.setDirectory(directory);
      set.setDays(days.value_or(0));
      set.setInherit(!days);
      set.setEnforcement(how);
      set.setAdmin(admin);
    };
    return run(command).err;
  }
  uint64_t wholeSince(uint64_t directory) { return q.past().rule(InodeId(directory))->wholeSince; }
  uint64_t limitOn(uint64_t directory) {
    auto store = q.store();
    auto quota = meta::quotaOn(store, InodeId(directory));
    EXPECT_TRUE(!quota || quota->limit.bytes != 0);
    return quota ? quota->limit.bytes : 0;
  }
};

struct ModelledRules : RulesWorld {
  struct Node {
    uint64_t parent = 0;
    std::string name = {};
    std::optional<uint32_t> days = {};
    bool enforced = false;
    uint64_t own = 0, each = 0;
    uint64_t unkeptAt = 0;  // the last time at which an enforced rule let it keep nothing
  };

  explicit ModelledRules(uint64_t seed) : random(seed) {}

  uint64_t pick() { return std::next(nodes.begin(), random.below(nodes.size()))->first; }
  uint32_t capAt(uint64_t ino) {
    if (ino == 0) return UINT32_MAX;
    return nodes[ino].enforced ? *nodes[ino].days : capAt(nodes[ino].parent);
  }
  uint32_t daysAt(uint64_t ino) {
    return nodes[ino].days ? std::min(*nodes[ino].days, capAt(ino)) : daysAt(nodes[ino].parent);
  }

  void changeRule(uint64_t ino) {
    auto& node = nodes[ino];
    std::optional<uint32_t> days;
    if (ino == kTop || random.chance(80)) days = random.chance(20) ? 0 : random.below(5);
    auto how = static_cast<Enforcement>(random.below(3));
    bool admin = random.chance(50);
    bool enforced =
        days && (how == Enforcement::ON || (how == Enforcement::UNCHANGED && node.enforced));
    bool allowed = (admin || (!enforced && !node.enforced)) &&
                   (enforced || days.value_or(0) <= capAt(node.parent));
    EXPECT_EQ(setRule(ino, days, how, admin), allowed ? Errno::OK : Errno::PERM);
    if (!allowed) return;
    node.days = days;
    node.enforced = enforced;
  }
  void expectSaved(uint64_t removed) {
    auto node = nodes.extract(removed).mapped();
    auto store = q.store();
    auto saved = meta::settingsOf(store, InodeId(removed));
    EXPECT_EQ(saved.limit.bytes, node.own);
    EXPECT_EQ(saved.eachLimit.bytes, node.each);
    ASSERT_EQ(saved.enforcedRule.has_value(), node.enforced);
    if (node.enforced) EXPECT_EQ(saved.enforcedRule->days, *node.days);
    EXPECT_EQ(limitOn(removed), 0U);
    pass(kDay);
  }
  void step() {
    auto one = pick(), other = pick();
    auto &a = nodes[one], &b = nodes[other];
    auto name = std::to_string(index);
    auto kind = random.below(10);
    if (kind < 2) {
      auto made = mkdir(one, name).ino;
      nodes[made] = {one, name};
    } else if (kind < 4) {
      changeRule(one);
    } else if (kind < 6) {
      auto& limit = kind == 4 ? a.each : a.own;
      limit = random.chance(50) ? 0 : index;
      EXPECT_EQ(setLimit(one, limit, kind == 4), Errno::OK);
    } else if (kind == 6 && rename(a.parent, a.name, other, name).err == Errno::OK) {
      a.parent = other;
      a.name = name;
    } else if (kind == 7 && rmdir(a.parent, a.name).err == Errno::OK) {
      expectSaved(one);
    } else if (kind > 7 && one != other &&
               rename(a.parent, a.name, b.parent, b.name, false, kind == 8).err == Errno::OK) {
      std::swap(a.parent, b.parent);
      std::swap(a.name, b.name);
      if (kind == 9) expectSaved(other);
    }
  }
  void compare() {
    auto store = q.store();
    meta::EnforcerCache cache;
    std::set<uint64_t> aboveEnforced, aboveLimited;
    std::vector<InodeId> limited;
    for (auto& [ino, node] : nodes) {
      for (auto up = ino; node.enforced && up != 0; up = nodes[up].parent) aboveEnforced.insert(up);
      for (auto up = ino; node.own + node.each != 0 && up != 0; up = nodes[up].parent)
        aboveLimited.insert(up);
    }
    for (auto& [ino, node] : nodes) {
      auto limit = node.own != 0 || ino == kTop ? node.own : nodes[node.parent].each;
      EXPECT_EQ(limitOn(ino), limit);
      if (limit != 0 || node.each != 0) limited.emplace_back(ino);
      EXPECT_EQ(meta::ruleOf(store, InodeId(ino)).days, daysAt(ino));
      EXPECT_EQ(meta::ruleOf(store, InodeId(ino), &cache).days, daysAt(ino));
      EXPECT_EQ(meta::touchesEnforcedRule(store, InodeId(ino)),
                aboveEnforced.contains(ino) || capAt(ino) != UINT32_MAX);
      bool touchesQuota = aboveLimited.contains(ino);
      for (auto up = ino; up != 0; up = nodes[up].parent)
        touchesQuota |= nodes[up].own + nodes[up].each != 0;
      EXPECT_EQ(meta::touchesQuota(store, InodeId(ino)), touchesQuota);
      if (capAt(ino) == 0) node.unkeptAt = nanosOf(now) - 1;
      if (daysAt(ino) != 0) EXPECT_GT(wholeSince(ino), node.unkeptAt);
    }
    EXPECT_TRUE(meta::directoriesWithLimits(store, InodeId(), SIZE_MAX) == limited);
  }

  SimRandom random;
  std::map<uint64_t, Node> nodes{{kTop, {0, "", 7}}};
};

TEST(SpaceRules, AgreeWithAModelWhileDirectoriesComeMoveAndGo) {
  for (uint64_t seed = 1; seed <= 10 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    ModelledRules w(seed);
    for (int i = 0; i < 200 && !HasFailure(); ++i) {
      w.step();
      w.compare();
    }
  }
}

TEST(SpaceRules, ADirectoryThatMovesUnderADefaultMustFitAndHaveNoHardLinks) {
  RulesWorld w;
  auto home = w.mkdir(kTop, "home").ino, moved = w.mkdir(kTop, "d").ino;
  auto file = w.file(moved, "f", 2000);
  w.setLimit(home, 1999, true);
  EXPECT_EQ(w.rename(kTop, "d", home, "d").err, Errno::QUOTA);
  w.setLimit(home, 2000, true);
  w.link(file, kTop, "link");
  EXPECT_EQ(w.rename(kTop, "d", home, "d").err, Errno::X_DEV);
  w.unlink(kTop, "link");
  EXPECT_EQ(w.rename(kTop, "d", home, "d").err, Errno::OK);
  w.setLimit(home, 1, true);
  EXPECT_EQ(w.rename(home, "d", home, "renamed").err, Errno::OK);
}

TEST(SpaceRules, EnforcingExpiresEarlierTrashAndARuleThatReturnsKnowsOfTheGap) {
  RulesWorld w;
  auto scratch = w.mkdir(kTop, "scratch").ino, own = w.mkdir(scratch, "own").ino;
  w.keep(own, 3650, 0);
  w.file(own, "f", 1);
  w.unlink(own, "f");
  w.pass(kDay);
  EXPECT_EQ(w.trash().size(), 1U);
  w.setRule(scratch, 0, Enforcement::ON);
  auto during = w.pass(1);
  EXPECT_EQ(w.trash().size(), 0U);
  w.setRule(scratch, 0, Enforcement::OFF);
  EXPECT_EQ(w.q.past().rule(InodeId(own))->days, 3650U);
  EXPECT_GT(w.q.past().rule(InodeId(own))->wholeSince, during);
}

TEST(SpaceRules, ATreeThatLeavesAnEnforcedRuleTakesItsGapAlongAndGivesItToNoOther) {
  RulesWorld w;
  auto scratch = w.mkdir(kTop, "scratch").ino, moved = w.mkdir(scratch, "d").ino;
  auto own = w.mkdir(moved, "own").ino, plain = w.mkdir(moved, "plain").ino;
  auto exempt = w.mkdir(moved, "exempt").ino, other = w.mkdir(kTop, "other").ino;
  w.keep(own, 30, 0);
  w.setRule(exempt, 30, Enforcement::ON);
  w.setRule(scratch, 0, Enforcement::ON);
  auto during = w.pass(kHour);
  w.pass(kHour);
  w.rename(scratch, "d", kTop, "d");
  auto after = w.pass(kHour);
  w.pass(kHour);
  w.rename(moved, "plain", kTop, "plain");
  w.rename(kTop, "other", moved, "other");
  for (auto directory : {moved, own, plain}) {
    EXPECT_EQ(w.sizeAt(directory, "", during), -1);
    EXPECT_NE(w.sizeAt(directory, "", after), -1);
  }
  for (auto directory : {kTop, exempt, other}) EXPECT_NE(w.sizeAt(directory, "", during), -1);
}

TEST(SpaceRules, AnOverriddenRuleKeepsItsOwnGap) {
  RulesWorld w;
  auto own = w.mkdir(kTop, "own").ino;
  w.keep(own, 0, 0);
  auto during = w.pass(kHour);
  w.keep(own, 30, 0);
  w.setRule(kTop, 7, Enforcement::ON);
  EXPECT_GT(w.wholeSince(own), during);
  w.keep(own, 3, 0);
  EXPECT_GT(w.wholeSince(own), during);
}

TEST(SpaceRules, OneUsersSubdirectoriesUnderADefaultHinderNobodyElse) {
  constexpr uint64_t kMade = 5000;
  RulesWorld w(kNameStoreFormat, 0);
  w.watch = false;
  auto shared = w.mkdir(kTop, "shared", 01777).ino, other = w.mkdir(kTop, "other").ino;
  w.setLimit(shared, 100, true);
  w.uid = 1001;
  std::vector<uint64_t> made(kMade);
  for (auto& ino : made) ino = w.mkdir(shared, std::to_string(w.index)).ino;
  w.uid = 1002;
  EXPECT_EQ(w.limitOn(w.mkdir(shared, "mine").ino), 100U);
  w.uid = 0;
  auto store = w.q.store();
  EXPECT_LT(w.kv.accessesOf([&] { EXPECT_FALSE(meta::touchesQuota(store, InodeId(other))); }),
            100U);
  EXPECT_LT(w.kv.accessesOf([&] { EXPECT_EQ(w.setLimit(other, 5, false), Errno::OK); }), 100U);
  EXPECT_LT(meta::directoriesWithSettings(store, InodeId(), SIZE_MAX).size(), 3U);
  EXPECT_LT(w.kv.accessesOf([&] { w.setLimit(shared, 0, true); }), kMade);
  for (auto ino : made) ASSERT_EQ(w.limitOn(ino), 0U);
  w.setLimit(shared, 200, true);
  for (auto ino : made) ASSERT_EQ(w.limitOn(ino), 200U);
}

TEST(SpaceRules, AClusterWithoutHistoryCanEnforceThat) {
  RulesWorld w(kNameStoreFormat, 0);
  w.setRule(kTop, 0, Enforcement::ON);
  EXPECT_EQ(w.keep(w.mkdir(kTop, "d").ino, 1), Errno::PERM);
}

TEST(SpaceRules, Format13IgnoresTheNewFields) {
  RulesWorld w(13);
  auto inner = w.mkdir(kTop, "d").ino;
  EXPECT_EQ(w.setRule(kTop, 0, Enforcement::ON, false), Errno::OK);
  EXPECT_EQ(w.keep(inner, 30), Errno::OK);
  w.setLimit(kTop, 5, true);
  EXPECT_EQ(w.limitOn(kTop), 5U);
  EXPECT_EQ(w.limitOn(inner), 0U);
}

}  // namespace
}  // namespace dfs
