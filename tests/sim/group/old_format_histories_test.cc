// A leader raises metadata of an old format to kServedFormatMin before it serves (N7).

#include "fuse-client/vfs/quotas.h"
#include "nameserver/backup/dump.h"
#include "tests/sim/group_history.h"
#include "tests/sim/seeds.h"
#include "tests/sim/world/memory_kv.h"
#include "tests/support/nameserver/test_world.h"

namespace dfs {
namespace {

constexpr uint32_t kOldFormat = kServedFormatMin - 1;

uint32_t formatOf(SimCluster& c, uint32_t i) {
  return KJ_ASSERT_NONNULL(c.member(i)->queries().cluster()).format;
}

// Waits in steps of a millisecond, so that it notices a leader that serves before it has raised.
bool servesInNewFormat(SimCluster& c, uint64_t ms = 30'000) {
  for (; ms > 0 && !c.leader(); --ms) c.pass(1);
  return c.leader() && formatOf(c, c.leader().value()) == kServedFormatMin;
}

struct OldCluster : GroupHistory {
  // It has files, its name servers are down, and their metadata has kOldFormat. No leader serves in
  // that format, so the files are written in the next one, whose new records they do not need.
  explicit OldCluster(uint32_t members, uint64_t seed = 7) : GroupHistory(members, false, seed) {
    createWithFormat(kServedFormatMin);
    for (auto* name : kFiles) save(0, name);
    pass(5'000);
    killNames();
    MemoryKvState::Key cluster{static_cast<uint8_t>(meta::Table::META),
                               meta::textOf(meta::key(meta::MetaKey::CLUSTER))};
    for (uint32_t i = 0; i < members; ++i) {
      auto& format = disk(i).kvState("/name/store").durable.at(cluster).at(0);
      KJ_REQUIRE(format == static_cast<char>(kServedFormatMin));
      format = static_cast<char>(kOldFormat);
    }
  }

  SimDisk& disk(uint32_t i) { return machineOf(nameMachine(i)).disk; }
  void expectFilesWhole() {
    expectWhole();
    for (uint32_t i = 0; i < nameservers(); ++i) EXPECT_EQ(formatOf(*this, i), kServedFormatMin);
    for (auto* name : kFiles) expectSaved(1, name);
    EXPECT_EQ(fsck(), std::vector<std::string>());
  }

  static constexpr std::array kFiles{"one", "two", "three"};
};

TEST(OldFormatHistories, N7ABackupOfAnyOldFormatIsRaisedAndCounted) {
  for (uint32_t format : {TestWorld::kUnraised, 5U, 7U, 8U, 12U, kOldFormat}) {
    SCOPED_TRACE(format);
    TestWorld old(format, kBlockBytes);
    InodeId directory(old.mkdir(TestWorld::kRoot, "d").ino);
    InodeId sparse(old.create(directory.value, "sparse").ino);
    old.truncate(sparse.value, 5000);
    old.xattr(sparse.value, "user.a", "value");
    old.link(sparse.value, TestWorld::kRoot, "link");
    old.create(directory.value, "other");

    History c({.stores = 1, .clients = 1, .replicas = 1}, false);
    {
      auto process = c.machineOf(c.nameMachine(0)).process("/name");
      ScannedKv kv(kj::Own<Kv>(&old.kv, kj::NullDisposer::instance));
      DumpWriter writer(kv, process->env.clock);
      kj::Vector<kj::byte> dump;
      for (auto piece = writer.next(); piece.size() != 0; piece = writer.next()) dump.addAll(piece);
      kj::ArrayInputStream in(dump.asPtr());
      c.get<DumpInfo>(loadNames(process->env, in));
    }
    c.startAll();
    ASSERT_TRUE(servesInNewFormat(c));
    ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
    c.pass(3'000);
    auto attr = c.get(c.vfs(0).lookup(kRootInode, "link"));
    ASSERT_TRUE(attr.ok());
    EXPECT_EQ(std::tuple(attr->ino, attr->size, attr->nlink), std::tuple(sparse, 5000U, 2U));
    auto usage = c.get(c.vfs(0).quotas().usage(kRootInode, Quotas::Freshness::CURRENT));
    ASSERT_TRUE(usage.ok());
    EXPECT_TRUE(usage->complete);
    EXPECT_EQ(usage->used.inodes, 3U);
    c.save(0, "new");
    c.expectSaved(0, "new");
    EXPECT_EQ(c.fsck(), std::vector<std::string>());
  }
}

TEST(OldFormatHistories, N7ALoneNameServerMayBeKilledOrLosePowerAtAnyStep) {
  for (uint64_t seed = 1; seed <= fromEnvironment("DFS_SIM_SEEDS", 4); ++seed) {
    OldCluster c(1, seed);
    // Nobody else may hear of a history that the copy of the disk takes back.
    c.isolateFromAll(c.nameMachine(0));
    auto before = c.disk(0).copy();
    c.disk(0).setDelayUs(1'000, 2'000, 1'000, 2'000);  // At most one step ends in a millisecond.
    for (uint64_t ms = 0, servedMs = 0; servedMs < 20; ++ms) {
      SCOPED_TRACE(testing::Message() << "seed " << seed << ", after " << ms << " ms");
      ASSERT_LT(ms, 2'000U);
      c.killName(0);
      c.disk(0).putBack(before);
      c.startName(0);
      c.pass(ms);
      servedMs += c.leader().has_value();
      seed % 2 == 0 ? c.killName(0) : c.powerCutName(0);
      c.startName(0);
      ASSERT_TRUE(servesInNewFormat(c));
      for (auto* name : c.kFiles)
        ASSERT_TRUE(c.member(0)->queries().lookup(kRootInode, meta::bytesOf(name)).ok());
    }
    c.unisolateFromAll(c.nameMachine(0));
    c.expectFilesWhole();
  }
}

TEST(OldFormatHistories, N7AGroupAgreesThoughItsLeadersFailWhileTheyRaise) {
  for (uint64_t seed = 1; seed <= fromEnvironment("DFS_SIM_SEEDS", 8); ++seed) {
    SCOPED_TRACE(seed);
    OldCluster c(3, seed);
    SimRandom random(seed);
    auto elected = [&c]() -> std::optional<uint32_t> {
      for (uint32_t i = 0; i < c.nameservers(); ++i) {
        if (c.member(i) != nullptr && c.member(i)->replicator().leading()) return i;
      }
      return std::nullopt;
    };
    for (int round = 0; round < 4; ++round) {
      c.startNames();
      for (int ms = 0; ms < 30'000 && !elected(); ++ms) c.pass(1);
      auto victim = elected().value();
      c.pass(random.below(random.chance(70) ? 10 : 150));
      if (c.leader()) EXPECT_EQ(formatOf(c, c.leading()), kServedFormatMin);
      if (random.chance(30)) c.powerCutNames();
      random.chance(50) ? c.killName(victim) : c.powerCutName(victim);
    }
    c.startNames();
    ASSERT_TRUE(servesInNewFormat(c));
    c.expectFilesWhole();
  }
}

TEST(OldFormatHistories, N7AGroupWaitsUntilAMajorityReadsTheNewFormat) {
  OldCluster c(3);
  uint32_t upgraded = 1;
  c.configureName = [&upgraded](uint32_t i, NameServerOptions& options) {
    if (i >= upgraded) options.log.format = kOldFormat;
  };
  c.startNames();
  c.pass(20'000);
  EXPECT_FALSE(c.leader());
  for (uint32_t i = 0; i < c.nameservers(); ++i) {
    EXPECT_EQ(formatOf(c, i), kOldFormat);
    EXPECT_TRUE(c.says(i, "GROUP_TOO_OLD")) << c.statusOf(i)["health"];
  }

  upgraded = 2;
  c.killName(1);
  c.startName(1);
  ASSERT_TRUE(servesInNewFormat(c));
  c.expectFilesWhole();
  for (uint32_t i = 0; i < c.nameservers(); ++i) EXPECT_FALSE(c.says(i, "GROUP_TOO_OLD"));
}

}  // namespace
}  // namespace dfs
