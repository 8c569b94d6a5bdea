// Damage to the files of one name server (N12, N13). The oracle is the list of files that the clients have saved: each must read as it
// was written, whoever leads. DFS_DAMAGES: how many damages the sweep makes; DFS_DAMAGE_SEED: the seed of its first cluster.

#include "nameserver/meta/store.h"
#include "tests/sim/group_history.h"
#include "tests/sim/world/memory_kv.h"

namespace dfs {
namespace {

struct NameDamageHistory : GroupHistory {
  explicit NameDamageHistory(uint32_t members = 3, uint64_t seed = 7)
      : GroupHistory(members, true, seed) {
    for (int i = 0; i < 3; ++i) saveAnother();
    pass(1500);
  }

  SimDisk& disk(uint32_t i) { return machineOf(nameMachine(i)).disk; }
  MemoryKvState& database(uint32_t i) { return disk(i).kvState("/name/store"); }
  void saveAnother() { save(0, saved.emplace_back("file" + std::to_string(saved.size()))); }
  MemoryKvState::Key entryOf(const std::string& name) {
    auto key = meta::key(kRootInode.value, meta::firstCookie(meta::bytesOf(name)));
    return {static_cast<uint8_t>(meta::Table::DIRENT), meta::textOf(key)};
  }
  void expectAllSaved() {
    // Through a mount without a cache.
    if (client(2).attached) EXPECT_TRUE(done(60'000, vfs(2).detach()));
    killClient(2);
    startClient(2);
    ASSERT_TRUE(passUntil([this]() { return client(2).attached; }, 60'000));
    for (auto& name : saved) expectSaved(2, name);
  }
  bool leaderSays(const std::string& code, uint64_t ms = 100'000) {
    for (uint64_t passed = 0; passed < ms; passed += 250, pass(250)) {
      if (leader() && says(leading(), code)) return true;
    }
    return false;
  }
  void expectRepaired(uint32_t i) {
    ASSERT_TRUE(leaderSays("NAMESERVER_REPAIRED"));
    expectWhole();
    leadBy(i);
    expectAllSaved();
  }
  void damageFile(uint32_t i, const std::string& path, SimDisk::Damage kind) {
    auto sectors = disk(i).writtenSectors(path);
    auto sector = sectors.empty() ? 0 : sectors[world.random.below(sectors.size())];
    auto inSector =
        kj::min(disk(i).contents(path).size() - sector, world.random.chance(50) ? 48u : 4096u);
    disk(i).damage(path, sector + world.random.below(kj::max(inSector, 1u)), kind);
  }
  std::string firstSegment(uint32_t i) {
    auto files = disk(i).files();
    return *std::ranges::find_if(files, [](auto& path) { return path.starts_with("/name/log/0"); });
  }

  std::string damageAnything(uint32_t i) {
    auto& random = world.random;
    if (random.chance(60)) {
      auto files = disk(i).files();
      const auto& path = files[random.below(files.size())];
      auto kind = SimDisk::kDamages[random.below(std::size(SimDisk::kDamages))];
      damageFile(i, path, kind);
      return path + ", kind " + std::to_string(static_cast<int>(kind));
    }
    if (!nameRuns(i) && random.chance(30)) {
      disk(i).loseStores();
      return "the whole database";
    }
    auto& records = database(i).durable;
    database(i).unreadable = std::next(records.begin(), random.below(records.size()))->first;
    return "a record of table " + std::to_string(database(i).unreadable->first);
  }
  void sufferOneDamage() {
    uint32_t i = world.random.chance(50) ? leading() : follower();
    saveAnother();
    auto how = world.random.below(4);
    if (how == 1) stopName(i);
    if (how == 2) killName(i);
    if (how == 3) powerCutName(i);
    SCOPED_TRACE(damageAnything(i) + ", after step " + std::to_string(how));
    startName(i);
    saveAnother();
    // What is open is read again at the next start; what nobody reads is found by the first pass of a leader.
    if (how == 0) killName(i);
    startName(i);
    for (int tries = 0; !leadsAfterItsFirstPass(i); ++tries) ASSERT_LT(tries, 5) << trouble();
    expectAllSaved();
    expectWhole();
  }
  bool leadsAfterItsFirstPass(uint32_t i) {
    if (!waitHealthy(60'000) || ask(manager().lead(idOf(i))).err != Errno::OK) return false;
    pass(3500);
    return leader() == i && !database(i).unreadable;
  }

  std::vector<std::string> saved;
};

TEST(NameDamage, N12NoDamageToOneMemberShowsOrStays) {
  constexpr uint64_t kDamagesPerCluster = 6;
  auto number = [](const char* name, uint64_t otherwise) {
    return getenv(name) == nullptr ? otherwise : strtoull(getenv(name), nullptr, 10);
  };
  auto seed = number("DFS_DAMAGE_SEED", 1);
  for (auto left = number("DFS_DAMAGES", 3); left > 0 && !HasFailure(); ++seed) {
    SCOPED_TRACE("DFS_DAMAGE_SEED=" + std::to_string(seed));
    NameDamageHistory c(seed % 5 == 0 ? 5 : 3, seed);
    for (uint64_t i = 0; i < kDamagesPerCluster && left > 0 && !HasFailure(); ++i, --left)
      c.sufferOneDamage();
  }
}

TEST(NameDamage, N12ALeaderThatMeetsDamageGivesNoErrorAndKeepsItsId) {
  NameDamageHistory c;
  auto damaged = c.leading();
  auto id = c.idOf(damaged);
  c.database(damaged).unreadable = c.entryOf("file1");
  c.expectAllSaved();
  c.expectRepaired(damaged);
  EXPECT_EQ(c.idOf(damaged), id);
}

TEST(NameDamage, N12DamageToTheFirstRecordThatIsReadIsRepaired) {
  NameDamageHistory c;
  auto i = c.follower();
  c.killName(i);
  c.database(i).unreadable = {static_cast<uint8_t>(meta::Table::META),
                              meta::textOf(meta::key(meta::MetaKey::CLUSTER))};
  c.startName(i);
  c.expectRepaired(i);
}

TEST(NameDamage, N12ADatabaseIsRefilledWithoutALeader) {
  // The voter of two, and one of the two that are left of three.
  for (uint32_t members : {2, 3}) {
    NameDamageHistory c(members);
    if (members == 3) c.killName(c.follower());
    c.database(c.leading()).unreadable = c.entryOf("file1");
    c.expectAllSaved();
    EXPECT_TRUE(c.leaderSays("NAMESERVER_REPAIRED"));
  }
}

TEST(NameDamage, N12AMemberThatHasLostItsLogHelpsElectNobody) {
  // Only the leader and the damaged member have the last file.
  NameDamageHistory c;
  uint32_t led = c.leading(), behind = c.follower(0), damaged = c.follower(1);
  auto id = c.idOf(damaged);
  c.killName(behind);
  c.saveAnother();
  c.killNames();
  c.disk(damaged).damage(c.firstSegment(damaged), 20, SimDisk::Damage::FLIPPED_BIT);
  c.startName(behind);
  c.startName(damaged);
  EXPECT_FALSE(c.passUntil([&]() { return c.leader().has_value(); }, 8'000));
  EXPECT_TRUE(c.says(damaged, "NAMESERVER_DAMAGED"));
  c.startName(led);
  c.expectRepaired(damaged);
  EXPECT_NE(c.idOf(damaged), id);
}

TEST(NameDamage, L4ALostEndOfTheLogIsNoTornTail) {
  NameDamageHistory c;
  auto i = c.follower();
  auto id = c.idOf(i);
  c.churn(1);
  c.pass(40);
  ASSERT_LT(c.member(i)->replicator().status().durableAppliedIndex,
            c.member(i)->replicator().status().lastIndex);
  c.killNames();
  auto path = c.firstSegment(i);
  auto bytes = c.disk(i).contents(path);
  auto last = std::find_if(std::reverse_iterator(bytes.end()), std::reverse_iterator(bytes.begin()),
                           [](auto byte) { return byte != 0; });
  c.disk(i).damage(path, last.base() - bytes.begin() - 1, SimDisk::Damage::STALE);
  c.startNames();
  c.expectRepaired(i);
  EXPECT_NE(c.idOf(i), id);
}

TEST(NameDamage, N12ARefillSurvivesPowerCuts) {
  NameDamageHistory c;
  for (bool ofLog : {false, true}) {
    auto i = c.follower();
    c.killName(i);
    ofLog ? c.damageFile(i, "/name/vote", SimDisk::Damage::DELETED) : c.disk(i).loseStores();
    for (uint64_t ms = 1; ms < 100; ms += 5) {
      c.startName(i);
      c.world.pass(ms);
      c.powerCutName(i);
    }
    c.startName(i);
    c.expectRepaired(i);
  }
}

TEST(NameDamage, N12ALoneNameServerKeepsItsBackupsAndSaysWhatToDo) {
  NameDamageHistory c(1);
  auto backUp = [&c]() { return c.get<bool>(c.member(0)->leader()->backups.backUp()); };
  EXPECT_TRUE(backUp());
  c.database(0).unreadable = c.entryOf("file1");
  EXPECT_ANY_THROW(c.get(c.vfs(2).lookup(kRootInode, "file1")).ok());  // EIO at the FUSE edge
  c.expectSaved(2, "file2");
  EXPECT_TRUE(c.says(0, "NAMESERVER_DAMAGED"));
  EXPECT_FALSE(backUp());

  c.killName(0);
  c.damageFile(0, "/name/vote", SimDisk::Damage::UNREADABLE);
  c.startName(0);
  c.pass(500);
  ASSERT_EQ(c.unexpectedEnds.size(), 1u);
  EXPECT_NE(std::exchange(c.unexpectedEnds, {})[0].find("`dfs load`"), std::string::npos);
}

TEST(NameDamage, N13TheMajorityFindsARecordThatVanishedWithoutATrace) {
  for (bool leads : {false, true}) {
    NameDamageHistory c;
    auto i = c.follower();
    c.stopName(i);
    ASSERT_EQ(c.database(i).durable.erase(c.entryOf("file1")), 1u);
    c.startName(i);
    ASSERT_TRUE(c.waitHealthy(10'000));
    c.leadBy(leads ? i : (c.leading() + 1) % 3 == i ? (i + 1) % 3 : (c.leading() + 1) % 3);
    // The log moves on meanwhile.
    for (int entries = 0; entries < 40; ++entries, c.pass(100)) c.churn(1);
    ASSERT_TRUE(c.leaderSays("NAMESERVER_REPAIRED", 10'000));
    c.expectRepaired(i);
  }
}

TEST(NameDamage, N13OfTwoThatDifferNoneIsOverwritten) {
  NameDamageHistory c(2);
  auto voter = c.leading();
  c.stopName(voter);
  c.database(voter).durable.erase(c.entryOf("file1"));
  c.startName(voter);
  EXPECT_TRUE(c.leaderSays("NAMESERVERS_DIFFER", 10'000));
  c.pass(3000);
  EXPECT_TRUE(c.database(1 - voter).durable.contains(c.entryOf("file1")));
}

TEST(NameDamage, L6ALostWriteHidesNoVote) {
  for (uint64_t slot : {0, 4096}) {
    SimWorld world(1);
    auto& machine = world.machine("names");
    auto process = machine.process("/name");
    auto open = [&]() {
      return KJ_ASSERT_NONNULL(
                 world.wait<kj::Maybe<kj::Own<VoteFile>>>(VoteFile::open(process->env.disk)))
          ->vote();
    };
    world.wait<void>(VoteFile::create(process->env.disk, {1, 1, 0}));
    auto votes = world.wait<kj::Maybe<kj::Own<VoteFile>>>(VoteFile::open(process->env.disk));
    world.wait<void>(KJ_ASSERT_NONNULL(votes)->write(2, 3));
    machine.disk.damage("/name/vote", slot, SimDisk::Damage::STALE);
    EXPECT_EQ(open().votedFor, 3u);
  }
}

}  // namespace
}  // namespace dfs
