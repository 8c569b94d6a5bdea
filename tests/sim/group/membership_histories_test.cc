// Histories of name servers that join a group, leave it, lose their state or are restored.

#include "common/cluster/moment.h"
#include "tests/sim/group_history.h"

namespace dfs {
namespace {

Task<GroupAnswer> recover(GroupHistory& c, uint32_t i) {
  auto connection = co_await c.dialTo(c.nameAddress(i));
  auto group = connection->bootstrap().castAs<schema::NameDoor>().groupRequest().send().getGroup();
  auto answer = co_await group.recoverRequest().send();
  co_return GroupAnswer{answer.getErr(), answer.getText()};
}

TEST(GroupHistories, OneGrowsToThreeWhileItsMountsKeepWhatTheyHold) {
  GroupHistory c(1, false);
  c.createWithFormat(kServedFormatMin);
  auto made = c.make(0, "f");
  auto other = c.open(1, "f");
  ASSERT_EQ(c.get(c.locking(0, made.opened.handle, false)), Errno::OK);
  c.addName();
  c.expectWhole();
  EXPECT_EQ(c.statusOf(0)["group"]["voters"], 1);
  EXPECT_TRUE(c.says(0, "NO_FAILOVER"));
  c.addName();
  c.expectWhole();
  EXPECT_EQ(c.statusOf(0)["group"]["format"], kServedFormatMin);
  c.isolate(c.clientName(0));
  c.vanish(0);
  EXPECT_TRUE(c.servesWithin(3500));
  auto locked = c.locking(1, other, false);
  c.pass(1000);
  c.unisolate(c.clientName(0));
  EXPECT_EQ(c.get(kj::mv(locked)), Errno::AGAIN);
}

TEST(GroupHistories, StatusCountsANewVoterOnlyWhenAnotherMemberKnowsOfIt) {
  GroupHistory c(1);
  c.addName();
  c.expectWhole();
  c.world.network.setDelayUs(20'000, 20'000);
  c.addName();
  for (int ms = 0; c.statusOf(0)["group"]["tolerates"] != 1; ms += 5) {
    ASSERT_LT(ms, 30'000);
    c.pass(5);
  }
  auto voters = [&c](uint32_t i) { return c.member(i)->replicator().configuration().voters(); };
  EXPECT_EQ(std::max(voters(1), voters(2)), 3u);
}

TEST(GroupHistories, ANewMemberAsksAgainIfItsAdditionIsLostWithTheLeader) {
  GroupHistory c;
  c.world.network.setDelayUs(20'000, 20'000);
  auto old = c.leading(), added = c.addName();
  auto listsIt = [&c](uint32_t i) {
    return c.member(i) != nullptr && c.member(i)->replicator().configuration().members.size() == 4;
  };
  for (int ms = 0; !listsIt(old); ++ms) {
    ASSERT_LT(ms, 30'000);
    c.pass(1);
  }
  for (uint32_t i = 0; i < added; ++i) c.world.network.cut(c.nameMachine(old), c.nameMachine(i));
  ASSERT_TRUE(c.passUntil([&]() { return listsIt(added); }, 1000));
  c.killName(old);
  c.pass(5000);
  c.world.network.healAll();
  c.startName(old);
  c.expectWhole();
}

TEST(GroupHistories, AMemberWithANewDiskJoinsBeforeTheLeaderMissesItsPredecessor) {
  GroupHistory c;
  auto standby = c.addName();
  c.expectWhole();
  c.loseNameDisk(standby);
  c.startName(standby);
  c.pass(5000);
  c.expectWhole();
}

TEST(GroupHistories, N9APowerCutAtAnyStepOfJoiningOrResyncingIsRepairedByTheNextStart) {
  GroupHistory c;
  c.save(0, "f");
  for (bool joins : {true, false}) {
    auto i = c.follower();
    joins ? c.loseNameDisk(i) : c.killName(i);
    c.churn(1500);
    c.pass(1500);
    auto& disk = c.machineOf(c.nameMachine(i)).disk;
    auto hasSnapshot = [&disk]() {
      return std::ranges::any_of(
          disk.files(), [](auto& path) { return path.find("snapshot") != std::string::npos; });
    };
    int cutsWithSnapshot = 0;
    for (uint64_t ms = 1; !c.nameRuns(i) || c.member(i) == nullptr || !c.name(i).ready(); ms += 2) {
      c.powerCutName(i);
      cutsWithSnapshot += hasSnapshot();
      c.startName(i);
      // The first such cut is aimed: the file exists for only a few milliseconds.
      for (auto left = ms; left > 0 && (cutsWithSnapshot > 0 || !hasSnapshot()); --left) c.pass(1);
      ASSERT_LT(ms, 2000u);
    }
    EXPECT_GT(cutsWithSnapshot, 0);
    c.expectWhole();
    c.leadBy(i);
    c.expectSaved(1, "f");
  }
}

TEST(GroupHistories, N9AQuorumServesThoughOneOfItsMembersNeedsASnapshotFirst) {
  GroupHistory c;
  auto behind = c.follower(), dead = c.follower(1);
  c.killName(behind);
  c.churn(1500);
  c.pass(1500);
  c.killName(dead);
  c.pass(2000);
  c.startName(behind);
  EXPECT_TRUE(c.servesWithin(10'000));
}

TEST(GroupHistories, R5WithoutRoomOnAQuorumCreatingFailsAndRemovingGoesOn) {
  GroupHistory c;
  c.churn(1);
  for (uint32_t i : {c.leading(), c.follower()}) {
    auto& disk = c.machineOf(c.nameMachine(i)).disk;
    disk.setCapacity(disk.usedBytes() + 1000);
  }
  c.pass(2000);
  EXPECT_EQ(c.get(c.vfs(0).symlink(kRootInode, "more", "t", {})).err(), Errno::NO_SPACE);
  EXPECT_EQ(c.get(c.vfs(0).unlink(kRootInode, "l1", {})), Errno::OK);
  EXPECT_TRUE(c.says(c.leading(), "NAMES_FULL"));
}

TEST(GroupHistories, R5ANewLeaderSaysNoEnospcWhileAVoterMayStillConnect) {
  // The leader's disk fills, and whichever follower takes over cannot reach the other.
  GroupHistory c;
  c.churn(1);
  auto full = c.leading();
  auto one = c.nameMachine(c.follower()), other = c.nameMachine(c.follower(1));
  c.world.network.cut(one, other);
  c.world.network.cut(other, one);
  auto& disk = c.machineOf(c.nameMachine(full)).disk;
  disk.setCapacity(disk.usedBytes() + 1000);
  ASSERT_TRUE(c.passUntil([&]() { return c.leader().value_or(full) != full; }, 10'000));

  auto tookOverMs = c.nowMs();
  auto createAfter = [&](uint64_t ms) {
    EXPECT_LE(c.nowMs(), tookOverMs + ms);
    c.passUntil([&]() { return c.nowMs() >= tookOverMs + ms; }, ms);
    return c.get(c.vfs(0).symlink(kRootInode, std::to_string(ms), "t", {})).err();
  };
  EXPECT_EQ(createAfter(200), Errno::OK);
  EXPECT_EQ(createAfter(2600), Errno::OK) << "a lost dial is repeated only after 2.5 s";
  EXPECT_EQ(createAfter(4000), Errno::NO_SPACE) << "the silent voter no longer counts";
}

TEST(GroupHistories, O4AColdStartWithOneWrongClockOfTwoDoesNotGoBack) {
  GroupHistory c;
  auto before = c.get(c.vfs(0).symlink(kRootInode, "before", "t", {}))->ctime;
  c.pass(10'000);
  c.killNames();
  c.machineOf(c.nameMachine(1)).clock.wallOffsetSec = -30 * 86'400;
  c.startName(0);
  c.startName(1);
  EXPECT_GT(c.get(c.vfs(0).symlink(kRootInode, "after", "t", {}))->ctime, before);
}

TEST(GroupHistories, N6ACopyFromBeforeTheGroupGrewDoesNotTakeTheCluster) {
  for (bool othersRun : {true, false}) {
    GroupHistory c(1);
    auto copy = c.machineOf("names").disk.copy();
    c.addName();
    c.addName();
    c.expectWhole();
    c.save(0, "new");
    c.pass(4000);
    othersRun ? c.killName(0) : c.killNames();
    c.machineOf("names").disk.putBack(copy);
    c.expectEnds(othersRun);
    c.killStore(0);
    c.startName(0);
    c.startStore(0);
    c.pass(30'000);
    EXPECT_TRUE(othersRun || c.says(0, "GROUP_MUST_RECOVER"));
    c.expectEnds(true);
    c.startNames();
    c.pass(5000);
    c.expectSaved(1, "new");
    EXPECT_EQ(c.member(c.leading())->queries().lastLeap().number, 0u);
  }
}

TEST(GroupHistories, N2AStandbyDoesNotFollowALeaderThatWasRestoredAndCanBeRecovered) {
  GroupHistory c(2);
  auto copy = c.machineOf("names").disk.copy();
  c.churn(20);
  c.save(0, "newer");
  c.pass(500);
  c.killName(0);
  for (uint32_t i = 0; i < c.stores(); ++i) c.killStore(i);
  for (uint32_t i = 0; i < c.clients(); ++i) c.killClient(i);
  c.machineOf("names").disk.putBack(copy);
  c.startName(0);
  c.pass(3000);
  EXPECT_TRUE(c.says(0, "NAMESERVER_DIVERGED"));
  EXPECT_TRUE(c.says(1, "NAMESERVER_DIVERGED"));
  c.loseNameDisk(0);
  EXPECT_EQ(c.ask(recover(c, 1)).err, Errno::OK);
  c.startAll();
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  c.expectSaved(1, "newer");
}

TEST(GroupHistories, N8MembersAreRemovedDownToOneTheLeaderLast) {
  GroupHistory c;
  c.save(0, "f");
  auto gone = c.follower(), down = c.follower(1);
  auto downId = c.idOf(down);
  c.killName(down);
  c.pass(500);
  EXPECT_EQ(c.ask(c.manager().remove(c.idOf(gone), false)).err, Errno::BUSY);
  c.startName(down);
  c.expectWhole();
  EXPECT_EQ(c.ask(c.manager().remove(c.idOf(gone), false)).err, Errno::OK);
  c.pass(6000);
  EXPECT_TRUE(c.says(gone, "NOT_A_MEMBER"));
  EXPECT_EQ(c.statusOf(c.leading())["group"]["voters"], 1);
  auto old = c.idOf(c.leading());
  EXPECT_EQ(c.ask(c.manager().remove(old, false)).err, Errno::NOT_LEADER);
  c.pass(500);
  EXPECT_EQ(c.ask(c.manager().remove(old, false)).err, Errno::OK);
  EXPECT_EQ(c.leading(), down);
  EXPECT_EQ(c.ask(c.manager().remove(downId, false)).err, Errno::BUSY);
  c.expectSaved(1, "f");
}

TEST(GroupHistories, N8AStandbyTakesThePlaceOfAVoterThatStaysDown) {
  GroupHistory c(4);
  auto& members = c.member(c.leading())->replicator().configuration().members;
  auto voter = std::find_if(members.begin() + 1, members.end(), [](auto& m) { return m.voter; });
  c.killName(std::stoul(voter->name.substr(4)) - 1);
  c.pass(5000);
  EXPECT_EQ(c.statusOf(c.leading())["group"]["tolerates"], 0);
  c.pass(60'000);
  EXPECT_EQ(c.statusOf(c.leading())["group"]["tolerates"], 1);
  EXPECT_EQ(c.statusOf(c.leading())["group"]["voters"], 3);
}

TEST(GroupHistories, ATieBreakerHandsLeadershipOn) {
  GroupHistory c(3, false);
  c.configureName = [](uint32_t i, NameServerOptions& options) { options.tieBreaker = i == 2; };
  c.create();
  c.ask(c.manager().lead(c.idOf(2)));
  c.pass(1000);
  EXPECT_NE(c.leading(), 2u);
  c.killName(c.leading());
  c.pass(3000);
  EXPECT_NE(c.leading(), 2u);
}

TEST(GroupHistories, AnOlderNameServerCannotJoinAndFinalizeRaisesTheFormat) {
  GroupHistory c(1, false);
  c.createWithFormat(kServedFormatMin);
  c.configureName = [](uint32_t, NameServerOptions& options) {
    options.log.format = kServedFormatMin - 1;
  };
  c.addName();
  c.pass(500);
  ASSERT_EQ(c.unexpectedEnds.size(), 1u);
  EXPECT_NE(std::exchange(c.unexpectedEnds, {})[0].find("install a newer DFS"), std::string::npos);
  c.killName(1);
  EXPECT_EQ(c.ask(c.manager().finalize(true)).err, Errno::OK);
  EXPECT_EQ(c.statusOf(0)["group"]["format"], kServedFormatMin);
  EXPECT_EQ(c.ask(c.manager().finalize(false)).err, Errno::OK);
  EXPECT_EQ(c.statusOf(0)["group"]["format"], kNameStoreFormat);
}

TEST(GroupHistories, N2AMemberThatLostWhatItHadAcknowledgedElectsNobody) {
  GroupHistory c;
  auto first = c.leading(), second = c.follower(), third = c.follower(1);
  auto copy = c.machineOf(c.nameMachine(second)).disk.copy();
  // The third hears pings, and has no room for entries.
  auto& disk = c.machineOf(c.nameMachine(third)).disk;
  disk.setCapacity(disk.usedBytes());
  disk.refuseCommits(true);
  c.churn(1500);
  c.save(0, "on two");
  c.pass(500);
  c.killName(first);
  c.killName(second);
  disk.setCapacity(uint64_t(1) << 40);
  disk.refuseCommits(false);
  c.machineOf(c.nameMachine(second)).disk.putBack(copy);
  c.startName(second);
  c.pass(20'000);
  EXPECT_EQ(c.member(third)->replicator().leader(), 0u);
  c.startName(first);
  c.expectWhole();
  c.expectSaved(1, "on two");
}

TEST(GroupHistories, N6AGroupThatWasRestoredWaitsForAPerson) {
  GroupHistory c;
  c.save(0, "old");
  std::vector<SimDisk::Copy> copies;
  copies.reserve(3);
  for (uint32_t i = 0; i < 3; ++i) copies.push_back(c.machineOf(c.nameMachine(i)).disk.copy());
  c.save(0, "lost");
  c.pass(2000);
  c.killNames();
  for (uint32_t i = 0; i < 3; ++i) c.machineOf(c.nameMachine(i)).disk.putBack(copies[i]);
  c.startNames();
  c.pass(30'000);
  EXPECT_EQ(c.leader(), std::nullopt);
  EXPECT_NE(c.get<std::string>(c.status()).find("GROUP_MUST_RECOVER"), std::string::npos);
  for (uint32_t i = 0; i < 3; ++i) {
    if (c.member(i)->mustRecover()) EXPECT_EQ(c.ask(recover(c, i)).err, Errno::OK);
  }
  c.expectWhole();
  c.pass(5000);
  c.expectSaved(1, "old");
}

TEST(GroupHistories, AfterARecoveryTheOldMajorityHarmsNothing) {
  GroupHistory c;
  c.save(0, "before");
  c.pass(500);
  EXPECT_EQ(c.ask(recover(c, 0)).err, Errno::BUSY);
  c.killName(1);
  c.killName(2);
  c.pass(3000);
  EXPECT_EQ(c.ask(recover(c, 0)).err, Errno::OK);
  c.pass(10'000);
  c.expectSaved(1, "before");
  c.save(1, "after");
  c.killName(0);
  c.startName(1);
  c.startName(2);
  c.pass(40'000);
  EXPECT_TRUE(c.member(1)->mustRecover() || c.member(2)->mustRecover());
  c.startName(0);
  c.expectSaved(2, "after");
  for (uint32_t i : {1, 2}) c.loseNameDisk(i);
  c.startNames();
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  c.leadBy(2);
  c.expectSaved(0, "after");
  EXPECT_EQ(c.fsck(), std::vector<std::string>());
}

}  // namespace
}  // namespace dfs
