// Histories of failover in a group of name servers: what survives it, and how long it takes.

#include "common/async/retry.h"
#include "common/cluster/moment.h"
#include "fuse-client/vfs/past.h"
#include "storaged/new_store.h"
#include "tests/sim/group_history.h"
#include "tests/support/nameserver/hellos.h"

namespace dfs {
namespace {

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

TEST(GroupHistories, AFollowerAnswersNotLeaderWhetherOrNotThereIsOne) {
  GroupHistory c;
  auto via = c.follower();
  auto connection = c.get<kj::Own<Connection>>(c.dialTo(c.nameAddress(via)));
  auto door = connection->bootstrap().castAs<schema::NameDoor>();
  for (bool hasLeader : {true, false}) {
    auto attach = door.nameServerRequest().send().getNameServer().attachRequest();
    fillHello(attach);
    attach.setSession(77);
    attach.setFresh(true);
    auto refused = c.get<capnp::Response<schema::NameServer::AttachResults>>(attach.send(), 100);
    EXPECT_EQ(refused.getErr(), Errno::NOT_LEADER) << hasLeader;
    EXPECT_NE(std::string(refused.getLeader()), c.nameAddress(via));
    auto enroll = door.registryRequest().send().getRegistry().registerRequest();
    fillHello(enroll);
    EXPECT_EQ(
        c.get<capnp::Response<schema::Registry::RegisterResults>>(enroll.send(), 100).getErr(),
        Errno::NOT_LEADER);
    for (uint32_t i = 0; i < 3; ++i) {
      if (i != via) c.killName(i);
    }
    c.pass(2000);
  }
}

TEST(GroupHistories, ANewMountAndAnEmptyStoreFindTheLeaderFromAFollowersAddress) {
  GroupHistory c;
  std::vector<std::string> follower{c.nameAddress(c.follower())};
  c.configureClient = [&follower](uint32_t, VfsOptions& to) { to.nameservers = follower; };
  c.configureStore = [&follower](StorageOptions& to) { to.nameserver = follower; };
  ASSERT_TRUE(c.done(60'000, c.vfs(1).detach()));
  c.killClient(1);
  c.client(1).remembered = {};
  c.startClient(1);
  {
    auto process = c.machineOf("empty").process("/store");
    NewStoreQuestion question{
        .name = "empty", .host = "empty", .word = "", .nameservers = follower};
    EXPECT_EQ(c.get<NewStore>(mayBeginStore(process->env, question)), NewStore::MAY_BEGIN);
  }
  auto added = c.addStore();
  ASSERT_TRUE(c.passUntil([&]() { return c.client(1).attached && c.store(added).ready(); }, 5000));
  c.save(1, "f");
  c.expectSaved(0, "f");
}

TEST(GroupHistories, N7ACallerThatAMemberOfThePreviousReleaseRelaysMayTryAgain) {
  GroupHistory c;
  auto connection = c.get<kj::Own<Connection>>(c.dialLeader());
  auto request = connection->bootstrap().castAs<schema::NameDoor>().obsoleteRelayedRequest();
  auto failure = c.get(attempt(request.send().ignoreResult()));
  EXPECT_TRUE(mayRetry(KJ_ASSERT_NONNULL(failure)));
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

TEST(GroupHistories, M7APlannedHandoverDoesNotWaitForTheKernelsNameTimeouts) {
  struct BusyDirectories final : KernelCaches {
    kj::Promise<void> dropPages(InodeId, uint64_t, uint64_t) override { return kj::READY_NOW; }
    kj::Promise<void> storePages(InodeId, uint64_t, kj::Array<kj::byte>) override { return kj::READY_NOW; }
    kj::Promise<void> raiseSize(InodeId, uint64_t) override { return kj::READY_NOW; }
    bool endsNames() const override { return true; }
    kj::Promise<void> endNames(InodeId, std::vector<std::string>) override { return kj::NEVER_DONE; }
  } kernel;
  GroupHistory c;
  c.vfs(1).setKernel(kernel);
  auto lookUp = [&c]() {
    EXPECT_EQ(c.get(c.vfs(1).lookup(kRootInode, "absent")).err(), Errno::NO_ENT);
    return c.vfs(1).nameTimeoutMs(kRootInode, "absent", InodeId(), true);
  };
  ASSERT_EQ(lookUp(), 500u);
  auto successor = c.follower();
  auto handover = kj::Promise<GroupAnswer>(c.manager().lead(c.idOf(successor))).eagerlyEvaluate(nullptr);
  for (auto end = c.nowMs() + 2500; c.nowMs() < end; c.pass(10)) {
    auto start = c.nowMs();
    lookUp();
    ASSERT_LT(c.nowMs() - start, 300u);
  }
  EXPECT_EQ(c.leading(), successor);
  EXPECT_EQ(lookUp(), 500u);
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

}  // namespace
}  // namespace dfs
