// Histories of a group of name servers: failover, what survives it and how long it takes; members that come, go and go back.

#include "common/moment.h"
#include "fuse-client/vfs/past.h"
#include "tests/sim/history.h"

#include <nlohmann/json.hpp>

namespace dfs {
namespace {

struct GroupHistory : History {
  explicit GroupHistory(uint32_t members = 3, bool begun = true)
      : History({.stores = 3,
                 .clients = 3,
                 .replicas = 2,
                 .delaysNames = true,
                 .nameservers = members,
                 .shortLog = true},
                begun) {
    if (begun) pass(1000);  // until the log has the holders
  }
  ~GroupHistory() noexcept(false) { EXPECT_EQ(unexpectedEnds, std::vector<std::string>()); }

  uint64_t nowMs() { return world.time.nowNs() / 1'000'000; }
  uint32_t leading() { return leader().value(); }
  uint32_t follower(uint32_t skip = 0) { return (leading() + 1 + skip) % nameservers(); }
  MemberId idOf(uint32_t i) { return member(i)->replicator().self(); }
  GroupAnswer ask(Task<GroupAnswer> order) { return get<GroupAnswer>(kj::mv(order)); }
  Task<GroupAnswer> recover(uint32_t i) {
    auto connection = co_await dialTo(nameAddress(i));
    auto group =
        connection->bootstrap().castAs<schema::NameDoor>().groupRequest().send().getGroup();
    auto answer = co_await group.recoverRequest().send();
    co_return GroupAnswer{answer.getErr(), answer.getText()};
  }
  GroupManager& manager() { return member(leading())->manager(); }
  void leadBy(uint32_t i) {
    EXPECT_EQ(ask(manager().lead(idOf(i))).err, Errno::OK);
    KJ_REQUIRE(waitHealthy(10'000), trouble());
  }
  nlohmann::json statusOf(uint32_t i) { return nlohmann::json::parse(name(i).statusJson()); }
  bool says(uint32_t i, const std::string& code) {
    return statusOf(i)["health"].dump().find('"' + code + '"') != std::string::npos;
  }

  void save(uint32_t client, const std::string& name) {
    auto made = make(client, name.c_str());
    EXPECT_EQ(write(client, made.opened.handle, name), Errno::OK);
    EXPECT_EQ(get(vfs(client).fsync(made.attr.ino, false)), Errno::OK) << name;
    EXPECT_EQ(get(vfs(client).release(made.opened.handle)), Errno::OK);
  }
  void expectSaved(uint32_t client, const std::string& name) {
    EXPECT_EQ(read(client, open(client, name.c_str())), name);
  }
  void churn(int entries) {
    for (int i = 0; i < entries; ++i) {
      KJ_REQUIRE(get(vfs(0).symlink(kRootInode, "l" + std::to_string(++links), "t", {})).ok());
    }
  }
  bool servesWithin(uint64_t ms) {
    auto made = client(1).call(vfs(1).symlink(kRootInode, "l" + std::to_string(++links), "t", {}));
    return done(ms, made.ignoreResult());
  }
  kj::Promise<Errno> locking(uint32_t client, FileHandle handle, bool wait) {
    FileLock lock;
    lock.owner = 7;
    lock.kind = LockKind::WRITE;
    return vfs(client).lock(handle, lock, wait, kj::NEVER_DONE).eagerlyEvaluate(nullptr);
  }
  void vanish(uint32_t i) {
    isolateFromAll(nameMachine(i));
    powerCutName(i);
  }
  void cutFromPeers(uint32_t i) {
    for (uint32_t other = 0; other < nameservers(); ++other) {
      world.network.cut(nameMachine(i), nameMachine(other));
      world.network.cut(nameMachine(other), nameMachine(i));
    }
  }
  void expectWhole() {
    ASSERT_TRUE(waitHealthy(60'000)) << trouble();
    pass(500);
    EXPECT_EQ(divergence(), "");
  }

  int links = 0;
};

TEST(GroupHistories, LeasesLocksAndUnsyncedWritesSurviveEachKindOfFailover) {
  GroupHistory c;
  auto made = c.make(0, "f");
  auto other = c.open(1, "f");
  ASSERT_EQ(c.get(c.locking(0, made.opened.handle, false)), Errno::OK);
  std::vector<std::pair<std::function<void(uint32_t)>, uint64_t>> failovers = {
      {[&](uint32_t i) { c.stopName(i); }, 300},
      {[&](uint32_t i) { c.killName(i); }, 1500},
      {[&](uint32_t i) { c.vanish(i); }, 1500}};
  for (auto& [fail, boundMs] : failovers) {
    auto text = "within " + std::to_string(boundMs + c.links);
    ASSERT_EQ(c.write(0, made.opened.handle, text), Errno::OK);
    auto old = c.leading();
    auto beganMs = c.nowMs();
    fail(old);
    EXPECT_TRUE(c.servesWithin(boundMs - (c.nowMs() - beganMs))) << text;
    EXPECT_EQ(c.get(c.locking(1, other, false)), Errno::AGAIN);
    EXPECT_EQ(c.get(c.vfs(0).fsync(made.attr.ino, false, made.opened.handle)), Errno::OK);
    EXPECT_EQ(c.read(1, other).substr(0, text.size()), text);
    c.unisolateFromAll(c.nameMachine(old));
    c.startName(old);
    c.expectWhole();
  }
}

TEST(GroupHistories, S9ADeadMachineHoldsUpOnlyWhatItsMountHeld) {
  GroupHistory c;
  c.save(1, "free");
  auto free = c.open(1, "free");
  auto held = c.make(0, "held");
  ASSERT_EQ(c.write(0, held.opened.handle, "synced"), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).fsync(held.attr.ino, false)), Errno::OK);
  auto beganMs = c.nowMs();
  c.vanish(c.leading());
  c.isolateFromAll(c.storeName(0));
  c.powerCutStore(0);
  c.isolate(c.clientName(0));
  c.killClient(0);
  EXPECT_EQ(c.write(1, free, "goes on"), Errno::OK);
  c.save(2, "new");
  EXPECT_LT(c.nowMs() - beganMs, 3500u);
  EXPECT_EQ(c.read(1, c.open(1, "held")), "synced");
  EXPECT_GT(c.nowMs() - beganMs, kSessionLeaseMs);
  EXPECT_LT(c.nowMs() - beganMs, 12'000u);
}

TEST(GroupHistories, S9AMountThatMissedTheFailoverKeepsItsFilesAndLocks) {
  GroupHistory c;
  c.save(1, "locked");
  auto mine = c.open(0, "locked"), theirs = c.open(1, "locked");
  ASSERT_EQ(c.get(c.locking(0, mine, false)), Errno::OK);
  c.save(1, "written");
  auto written = c.open(0, "written");
  ASSERT_EQ(c.write(0, written, "UNSYNCED"), Errno::OK);
  c.isolate(c.clientName(0));
  c.killName(c.leading());
  auto locked = c.locking(1, theirs, false);
  auto seen = c.vfs(2).lookup(kRootInode, "written").eagerlyEvaluate(nullptr);
  EXPECT_TRUE(c.servesWithin(3500));
  c.pass(3000);
  EXPECT_FALSE(locked.poll(c.world.scope));
  EXPECT_FALSE(seen.poll(c.world.scope));
  c.unisolate(c.clientName(0));
  EXPECT_EQ(c.get(kj::mv(locked)), Errno::AGAIN);
  EXPECT_EQ(c.read(2, c.open(2, "written")), "UNSYNCED");
  EXPECT_EQ(c.get(c.vfs(0).fsync(c.get(kj::mv(seen))->ino, false, written)), Errno::OK);
}

TEST(GroupHistories, S10AMountThatMissedTheFailoverAnswersNothingStaleFromMemory) {
  GroupHistory c;
  c.save(1, "f");
  c.pass(8000);
  ASSERT_TRUE(c.get(c.vfs(0).lookup(kRootInode, "f")).ok());
  c.isolate(c.clientName(0));
  c.killName(c.leading());
  ASSERT_EQ(c.get(c.vfs(1).rename(kRootInode, "f", kRootInode, "g", 0, {})), Errno::OK);
  auto stale = c.client(0).call(c.vfs(0).lookup(kRootInode, "f")).eagerlyEvaluate(nullptr);
  c.pass(100);
  c.unisolate(c.clientName(0));
  EXPECT_EQ(c.get(kj::mv(stale)).err(), Errno::NO_ENT);
}

TEST(GroupHistories, S4ALeaderThatIsCutOffFromItsPeersAnswersNothing) {
  // Method: its timers stand still, so it never notices; client 1 reaches it alone.
  GroupHistory c;
  auto old = c.leading();
  c.machineOf(c.nameMachine(old)).clock.pausable->pause(true);
  c.cutFromPeers(old);
  for (uint32_t i = 0; i < 3; ++i) {
    if (i != old) c.world.network.cut(c.nameMachine(i), c.clientName(0));
  }
  c.save(1, "new");
  ASSERT_NE(c.member(old)->leader(), nullptr);
  auto looked = c.client(0).call(c.vfs(0).lookup(kRootInode, "new")).eagerlyEvaluate(nullptr);
  c.pass(1000);
  c.world.network.healAll();
  c.machineOf(c.nameMachine(old)).clock.pausable->pause(false);
  EXPECT_TRUE(c.get(kj::mv(looked)).ok());
  c.expectWhole();
  EXPECT_EQ(leapOf(KJ_ASSERT_NONNULL(c.view()).version, kVersionBits), 0u);
}

TEST(GroupHistories, S5WhoseReleaseWentUnansweredDoesNotGetTheFileBack) {
  for (uint32_t members : {1, 3}) {
    GroupHistory c(members);
    auto made = c.make(0, "f");
    ASSERT_EQ(c.get(c.vfs(0).fsync(made.attr.ino, false)), Errno::OK);
    auto old = c.leading();
    auto second = c.vfs(1).lookup(kRootInode, "f").eagerlyEvaluate(nullptr);
    // The recall arrives, and nothing after it.
    auto sent = c.member(old)->leader()->sessions.counters().recallsSent;
    auto waiting = [&]() {
      return c.member(old)->leader()->sessions.counters().recallsSent == sent;
    };
    while (waiting()) c.world.time.timer.afterDelay(10 * kj::MICROSECONDS).wait(c.world.scope);
    c.world.network.cut(c.clientName(0), c.nameMachine(old));
    c.pass(20);
    c.world.network.cut(c.nameMachine(old), c.clientName(0));
    c.world.network.heal(c.clientName(0), c.nameMachine(old));
    ASSERT_TRUE(c.get(kj::mv(second)).ok());
    auto handle = c.open(1, "f");
    ASSERT_EQ(c.write(1, handle, "second"), Errno::OK);
    c.isolate(c.clientName(1));
    c.killName(old);
    c.startName(old);
    c.world.network.heal(c.nameMachine(old), c.clientName(0));
    c.pass(2000);
    c.unisolate(c.clientName(1));
    EXPECT_EQ(c.get(c.vfs(1).fsync(made.attr.ino, false, handle)), Errno::OK) << members;
    EXPECT_EQ(c.read(2, c.open(2, "f")), "second");
  }
}

TEST(GroupHistories, Y9WhatAGroupHasAnsweredSurvivesAPowerCutOfAllMembers) {
  GroupHistory c;
  for (int round = 0; round < 4; ++round) {
    c.churn(10);
    c.powerCutNames();
    c.startNames();
    EXPECT_TRUE(c.get(c.vfs(2).lookup(kRootInode, "l" + std::to_string(c.links))).ok());
    c.expectWhole();
  }
}

TEST(GroupHistories, FiveSurviveTheSilentLossOfTwo) {
  GroupHistory c(5);
  EXPECT_EQ(c.statusOf(c.leading())["group"]["tolerates"], 2);
  auto made = c.makeWritten("f", "unsynced");
  c.vanish(c.follower());
  c.vanish(c.leading());
  EXPECT_TRUE(c.servesWithin(2000));
  EXPECT_FALSE(c.lossTold(made));
  c.pass(2000);
  EXPECT_EQ(c.statusOf(c.leading())["group"]["tolerates"], 0);
  EXPECT_TRUE(c.says(c.leading(), "NAMESERVER_DOWN"));
}

TEST(GroupHistories, WithoutAQuorumCallsWaitAndStatusSaysWhy) {
  GroupHistory c;
  c.leadBy(0);
  c.vanish(1);
  c.vanish(2);
  EXPECT_FALSE(c.servesWithin(1000));
  EXPECT_NE(c.get<std::string>(c.status(), 4000).find("unreachable: name2, name3"),
            std::string::npos);
  EXPECT_FALSE(c.name(0).ready());
  c.pass(60'000);
  c.unisolateFromAll(c.nameMachine(1));
  c.startName(1);
  EXPECT_TRUE(c.servesWithin(3000));
}

TEST(GroupHistories, FollowersRelayOlderClientsAndSendThemOnWithoutALeader) {
  GroupHistory c;
  auto via = c.follower();
  auto connection = c.get<kj::Own<Connection>>(c.dialTo(c.nameAddress(via)));
  auto attach = [&](bool fresh) {
    auto door = connection->bootstrap().castAs<schema::NameDoor>();
    auto request = door.nameServerRequest().send().getNameServer().attachRequest();
    request.setSession(77);
    request.setFresh(fresh);
    return c.get<capnp::Response<schema::NameServer::AttachResults>>(request.send());
  };
  auto session = attach(true).getSession();
  EXPECT_TRUE(c.done(100, session.renewRequest().send().ignoreResult()));
  c.vanish(c.leading());
  EXPECT_ANY_THROW(c.done(2000, session.renewRequest().send().ignoreResult()));
  EXPECT_EQ(attach(false).getErr(), Errno::OK);
  for (uint32_t i = 0; i < 3; ++i) {
    if (i != via) c.killName(i);
  }
  c.pass(2000);
  auto refused = attach(false);
  EXPECT_EQ(refused.getErr(), Errno::NOT_LEADER);
  EXPECT_NE(std::string(refused.getLeader()), c.nameAddress(via));
}

TEST(GroupHistories, MountsAndStoresStartWhileTheirOnlyConfiguredNameServerIsDown) {
  GroupHistory c;
  c.vanish(0);
  c.killClient(1);
  c.killStore(0);
  c.startClient(1);
  c.startStore(0);
  EXPECT_TRUE(c.passUntil([&]() { return c.client(1).attached && c.store(0).ready(); }, 10'000));
}

TEST(GroupHistories, O4AMemberWhoseClockIsAMonthAheadNeitherDatesFilesNorExpiresTheTrash) {
  GroupHistory c;
  ASSERT_TRUE(c.get(c.vfs(0).past().keep(kRootInode, {7, 0}, {})).ok());
  c.save(0, "f");
  ASSERT_EQ(c.get(c.vfs(0).unlink(kRootInode, "f", {})), Errno::OK);
  auto wrong = c.follower(), third = c.follower(1);
  c.machineOf(c.nameMachine(wrong)).clock.wallOffsetSec = 30 * 86'400;
  c.machineOf(c.nameMachine(third)).clock.wallOffsetSec = -5;
  Time last;
  auto expectSteady = [&]() {
    auto made = c.get(c.vfs(0).symlink(kRootInode, "l" + std::to_string(++c.links), "t", {}));
    EXPECT_GT(made->ctime, last);
    last = made->ctime;
    EXPECT_LE(std::abs(last.sec - c.machineOf("admin").clock.wallTime().sec), 6);
  };
  auto first = c.leading();
  expectSteady();
  c.leadBy(third);
  expectSteady();
  c.leadBy(wrong);
  expectSteady();
  c.killName(first);
  for (int i = 0; i < 20; ++i) {
    c.pass(5000);
    expectSteady();
  }
  EXPECT_EQ(c.get(c.vfs(1).past().deleted({kRootInode, "", {}}, true, ""))->entries.size(), 1u);
}

TEST(GroupHistories, ALeaderWhoseDiskIsFullOrHangsHandsOver) {
  GroupHistory c;
  auto full = c.leading();
  auto& disk = c.machineOf(c.nameMachine(full)).disk;
  disk.setCapacity(disk.usedBytes());
  disk.refuseCommits(true);
  c.churn(2500);
  EXPECT_NE(c.leading(), full);
  EXPECT_TRUE(c.says(c.leading(), "NAMESERVER_DISK"));
  disk.setCapacity(uint64_t(1) << 40);
  disk.refuseCommits(false);
  c.expectWhole();

  c.machineOf(c.nameMachine(c.leading())).disk.setDelayUs(5, 60, 600'000'000, 600'000'000);
  EXPECT_TRUE(c.servesWithin(3000));
  EXPECT_TRUE(c.says(c.leading(), "NAMESERVER_DISK"));
}

TEST(GroupHistories, OneGrowsToThreeWhileItsMountsKeepWhatTheyHold) {
  GroupHistory c(1);
  auto made = c.make(0, "f");
  auto other = c.open(1, "f");
  ASSERT_EQ(c.get(c.locking(0, made.opened.handle, false)), Errno::OK);
  EXPECT_LT(c.statusOf(0)["group"]["format"], kNameStoreFormatOfGroups);
  c.addName();
  c.expectWhole();
  EXPECT_EQ(c.statusOf(0)["group"]["voters"], 1);
  EXPECT_TRUE(c.says(0, "NO_FAILOVER"));
  c.addName();
  c.expectWhole();
  EXPECT_EQ(c.statusOf(0)["group"]["format"], kNameStoreFormatOfGroups);
  c.isolate(c.clientName(0));
  c.vanish(0);
  EXPECT_TRUE(c.servesWithin(3500));
  auto locked = c.locking(1, other, false);
  c.pass(1000);
  c.unisolate(c.clientName(0));
  EXPECT_EQ(c.get(kj::mv(locked)), Errno::AGAIN);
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
    int cutsWithSnapshot = 0;
    for (uint64_t ms = 1; !c.nameRuns(i) || c.member(i) == nullptr || !c.name(i).ready(); ms += 2) {
      c.powerCutName(i);
      for (auto& path : disk.files())
        cutsWithSnapshot += path.find("snapshot") != std::string::npos;
      c.startName(i);
      c.pass(ms);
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
  EXPECT_EQ(c.ask(c.recover(1)).err, Errno::OK);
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
  GroupHistory c(1);
  c.configureName = [](uint32_t, NameServerOptions& options) { options.log.format = 4; };
  c.addName();
  c.pass(500);
  ASSERT_EQ(c.unexpectedEnds.size(), 1u);
  EXPECT_NE(std::exchange(c.unexpectedEnds, {})[0].find("install a newer DFS"), std::string::npos);
  c.killName(1);
  EXPECT_EQ(c.ask(c.manager().finalize(true)).err, Errno::OK);
  EXPECT_LT(c.statusOf(0)["group"]["format"], kNameStoreFormat);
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
  c.churn(2500);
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
    if (c.member(i)->mustRecover()) EXPECT_EQ(c.ask(c.recover(i)).err, Errno::OK);
  }
  c.expectWhole();
  c.pass(5000);
  c.expectSaved(1, "old");
}

TEST(GroupHistories, AfterARecoveryTheOldMajorityHarmsNothing) {
  GroupHistory c;
  c.save(0, "before");
  c.pass(500);
  EXPECT_EQ(c.ask(c.recover(0)).err, Errno::BUSY);
  c.killName(1);
  c.killName(2);
  c.pass(3000);
  EXPECT_EQ(c.ask(c.recover(0)).err, Errno::OK);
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
