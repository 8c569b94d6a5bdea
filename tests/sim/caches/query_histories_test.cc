// Queries that the leader answers without a ping round (S11): they cost the followers nothing, and a deposed leader's reply is not used.

#include "common/posix/touched.h"
#include "common/posix/xattr.h"
#include "tests/sim/group_history.h"
#include "tests/sim/secure_history.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace dfs {
namespace {

struct UnconfirmedQueries : GroupHistory {
  // Client 0 asks, and has nothing cached. Client 1 changes. Nobody holds a lease.
  static constexpr uint64_t kQueries = 6;

  UnconfirmedQueries() : GroupHistory(3, false) {
    machineOf(clientName(0)).clock.pausable.emplace(world.time.timer);
    create();
    pass(1000);
    for (const auto* name : {"file", "gone"}) {
      KJ_REQUIRE(get(vfs(1).mknod(kRootInode, name, schema::Kind::FILE, 0644, 0, {})).ok());
      KJ_REQUIRE(get(vfs(2).lookup(kRootInode, name)).ok());
    }
    file = get(vfs(2).lookup(kRootInode, "file"))->ino;
    listing = *get(vfs(0).opendir(kRootInode));
    pass(1500);
    old = leading();
  }

  template <typename T, typename Describe> void start(kj::Promise<T> query, Describe describe) {
    auto described = client(0).call(kj::mv(query)).then([describe](T&& outcome) -> std::string {
      return outcome.ok() ? describe(*outcome) : nameOf(outcome.err()).cStr();
    });
    replies.push_back(described.eagerlyEvaluate(nullptr));
  }
  void startQueries() {
    auto mode = [](const Attr& attr) { return std::to_string(attr.mode & 0777); };
    start(vfs(0).lookup(kRootInode, "new"), mode);
    start(vfs(0).lookup(kRootInode, "gone"), mode);
    start(vfs(0).getattr(file), mode);
    start(vfs(0).getxattr(file, "user.a"), [](auto& value) { return dfs::textOf(value.asPtr()); });
    start(vfs(0).listxattr(file, {}), [](auto& names) { return std::to_string(names.size()); });
    start(vfs(0).readdir(kRootInode, listing, 0, 100, false), [](auto& entries) {
      std::string found = "lacks new";
      for (auto& entry : entries) found = entry.name == "new" ? "has new" : found;
      return found;
    });
  }
  void changeEverything() {
    SetAttr set;
    set.mode = true;
    set.to.mode = 0600;
    ASSERT_TRUE(get(vfs(1).mknod(kRootInode, "new", schema::Kind::FILE, 0600, 0, {})).ok());
    ASSERT_EQ(get(vfs(1).unlink(kRootInode, "gone", {})), Errno::OK);
    ASSERT_TRUE(get(vfs(1).setattr(file, set, nullptr, {})).ok());
    auto value = kj::heapArray<kj::byte>(asBytes("set"));
    ASSERT_EQ(get(vfs(1).setxattr(file, "user.a", kj::mv(value), Vfs::Replace::EITHER, {})),
              Errno::OK);
    ASSERT_NE(leading(), old);
    ASSERT_NE(member(old)->leader(), nullptr) << "it has noticed";
  }
  uint64_t callsAtOld() { return member(old)->leader()->sessions.counters().calls; }
  void expectOnlyNewState() {
    pass(200);
    for (auto& reply : replies) EXPECT_FALSE(reply.poll(world.scope));
    machineOf(clientName(0)).clock.pausable.value().pause(false);
    strandName(old, 0, false);
    world.network.healAll();
    std::vector<std::string> all;
    all.reserve(replies.size());
    for (auto& reply : replies) all.push_back(get(kj::mv(reply)));
    auto mode = std::to_string(0600);
    std::vector<std::string> expected{mode,     nameOf(Errno::NO_ENT).cStr(), mode, "set", "1",
                                      "has new"};
    EXPECT_EQ(all, expected);
    expectWhole();
  }

  InodeId file;
  DirHandle listing = 0;
  uint32_t old = 0;
  std::vector<kj::Promise<std::string>> replies;
};

TEST(QueryHistories, S11AQueryThatIsDelayedBeyondTheRightIsAskedAgain) {
  UnconfirmedQueries c;
  c.strandName(c.old, 0, true);
  c.world.network.cut(c.clientName(0), c.nameMachine(c.old));
  c.startQueries();
  c.changeEverything();
  auto before = c.callsAtOld();
  c.world.network.heal(c.clientName(0), c.nameMachine(c.old));
  c.pass(100);
  EXPECT_GE(c.callsAtOld() - before, 2 * c.kQueries);
  c.expectOnlyNewState();
}

TEST(QueryHistories, S11AMountThatWasSuspendedBeforeTheReplyAsksAgain) {
  UnconfirmedQueries c;
  c.strandName(c.old, 0, true);
  c.world.network.cut(c.nameMachine(c.old), c.clientName(0));
  auto before = c.callsAtOld();
  c.startQueries();
  c.pass(20);
  ASSERT_GE(c.callsAtOld() - before, c.kQueries);
  c.machineOf(c.clientName(0)).clock.pausable.value().pause(true);
  c.changeEverything();
  c.pass(4000);
  // It reads the replies before any of its timers fires.
  c.world.network.heal(c.nameMachine(c.old), c.clientName(0));
  c.expectOnlyNewState();
}

TEST(QueryHistories, S11AQueryAfterTheRightHasExpiredWaitsForALeader) {
  UnconfirmedQueries c;
  c.strandName(c.old, 0, true);
  c.changeEverything();
  c.startQueries();
  c.expectOnlyNewState();
}

TEST(QueryHistories, S11AnOldLeaderAnswersOnlyUntilTheNewOneServes) {
  UnconfirmedQueries c;
  c.strandName(c.old, 0, true);
  auto made = c.client(1).call(c.vfs(1).symlink(kRootInode, "new", "t", {}));
  made = made.eagerlyEvaluate(nullptr);
  uint32_t answered = 0;
  for (; answered < 100; ++answered) {
    // Nothing that it has cached answers this.
    auto value = c.client(0).call(c.vfs(0).getxattr(c.file, "user.a"));
    if (!c.done(100, value.ignoreResult())) break;
    ASSERT_FALSE(made.poll(c.world.scope));
    c.pass(100);
  }
  EXPECT_GE(answered, 10U);
  EXPECT_TRUE(c.get(kj::mv(made)).ok());
  c.strandName(c.old, 0, false);
  c.expectWhole();
}

TEST(QueryHistories, S11APlannedHandoverWaitsForAMountThatMissesIt) {
  UnconfirmedQueries c;
  c.isolate(c.clientName(0));
  c.world.network.heal(c.clientName(0), c.nameMachine(c.old));
  auto found = c.client(0).call(c.vfs(0).lookup(kRootInode, "new")).eagerlyEvaluate(nullptr);
  c.pass(20);
  c.leadBy(c.follower());
  ASSERT_TRUE(c.get(c.vfs(1).symlink(kRootInode, "new", "t", {})).ok());
  c.unisolate(c.clientName(0));
  EXPECT_TRUE(c.get(kj::mv(found)).ok());
}

TEST(QueryHistories, S11RevokingAMachineDoesNotShortenTheWaitForItsRight) {
  SecureHistory c(3);
  c.restartClientAs(1, Role::CLIENT);
  c.pass(3000);
  auto old = c.leader().value();
  c.strandName(old, 1, true);
  ASSERT_TRUE(c.passUntil([&]() { return c.leader().value() != old; }, 10'000));
  auto admin = c.connect("admin", c.leaderAddress());
  auto request = admin.security().revokeRequest();
  request.setMachine(shortId(c.machineOf(c.clientName(1)).keys.value().id()));
  kj::Promise<capnp::Response<schema::Security::RevokeResults>> revoked = request.send();
  ASSERT_TRUE(c.get(c.vfs(0).symlink(kRootInode, "new", "t", {})).ok());
  auto found = c.client(1).call(c.vfs(1).lookup(kRootInode, "new")).eagerlyEvaluate(nullptr);
  c.pass(200);
  c.strandName(old, 1, false);
  EXPECT_EQ(c.get(kj::mv(revoked)).getErr(), Errno::OK);
  EXPECT_EQ(c.get(kj::mv(found)).err(), Errno::ACCESS);
}

TEST(QueryHistories, S1TheNextLeaderWaitsForTheCacheOfAnEvictedMount) {
  SecureHistory c(3);
  c.restartClientAs(1, Role::CLIENT);
  c.pass(1500);
  ASSERT_EQ(c.get(c.vfs(1).lookup(kRootInode, "new")).err(), Errno::NO_ENT);
  auto admin = c.connect("admin", c.leaderAddress());
  c.isolate(c.clientName(1));
  auto request = admin.security().revokeRequest();
  request.setMachine(shortId(c.machineOf(c.clientName(1)).keys.value().id()));
  auto revoked = request.send();  // its reply may be lost in the handover
  c.pass(100);
  auto old = c.leader().value();
  auto successor = c.member((old + 1) % 3)->replicator().self();
  ASSERT_EQ(c.get<GroupAnswer>(c.member(old)->manager().lead(successor)).err, Errno::OK);
  ASSERT_EQ(c.get(c.vfs(1).lookup(kRootInode, "new"), 10).err(), Errno::NO_ENT) << "from its cache";

  ASSERT_TRUE(c.get(c.vfs(0).symlink(kRootInode, "new", "t", {})).ok());
  auto found = c.client(1).call(c.vfs(1).lookup(kRootInode, "new")).eagerlyEvaluate(nullptr);
  c.pass(200);
  c.unisolate(c.clientName(1));
  EXPECT_EQ(c.get(kj::mv(found)).err(), Errno::ACCESS);
}

Task<uint32_t> askForAbsentXattrs(Vfs& vfs, InodeId ino, uint32_t count) {
  uint32_t absent = 0;
  for (uint32_t i = 0; i < count; ++i) {
    auto value = co_await vfs.getxattr(ino, "user." + std::to_string(i));
    absent += value.err() == Errno::NO_DATA;
  }
  co_return absent;
}

TEST(QueryHistories, S11FollowersGetNoMessageForEachQuery) {
  constexpr uint32_t kCount = 300;
  SecureHistory c(3);
  auto directory = c.get(c.vfs(0).mkdir(kRootInode, "d", 0777, {}))->ino;
  auto value = kj::heapArray<kj::byte>(asBytes("set"));
  ASSERT_EQ(c.get(c.vfs(0).setxattr(directory, "user.a", kj::mv(value), Vfs::Replace::EITHER, {})),
            Errno::OK);
  ASSERT_TRUE(c.get(c.vfs(1).lookup(kRootInode, "d")).ok());
  auto leader = c.leader().value();
  auto messages = [&]() {
    return c.world.network.writes(c.nameMachine(leader), c.nameMachine((leader + 1) % 3)) +
           c.world.network.writes(c.nameMachine(leader), c.nameMachine((leader + 2) % 3));
  };
  for (bool restricted : {false, true}) {
    if (restricted) c.restartClientAs(1, Role::CLIENT, {.readOnly = true});
    c.pass(1500);
    auto callsBefore = c.nameCalls(1), messagesBefore = messages();
    EXPECT_EQ(c.get<uint32_t>(askForAbsentXattrs(c.vfs(1), directory, kCount)), kCount);
    EXPECT_GE(c.nameCalls(1) - callsBefore, kCount);
    EXPECT_LE(messages() - messagesBefore, kCount / 3) << restricted;
  }
}

}  // namespace
}  // namespace dfs
