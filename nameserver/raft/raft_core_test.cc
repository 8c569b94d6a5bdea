// The leader's timers, on three cores whose disks and network take no time.

#include "nameserver/raft/raft_core.h"

#include <gtest/gtest.h>

#include <array>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <vector>

namespace dfs {
namespace {

class ThreeCores {
  // Only member 1 gets timeouts, so it leads.
 public:
  static constexpr uint32_t kElectionMs = 500, kHeartbeatMs = 100;

  ThreeCores() {
    std::array<RaftCoreServer, 3> servers{{{1, "1", true}, {2, "2", true}, {3, "3", true}}};
    std::array<char, 256> bytes{};
    auto size = raftCoreEncodeConfiguration(servers.data(), 3, bytes.data(), bytes.size());
    RaftCoreEntry first{1, RAFT_CORE_CHANGE, bytes.data(), size};
    for (auto server : servers) {
      RaftCoreOptions options{server.id, server.text, 1, kElectionMs, kHeartbeatMs, 64};
      cores_[server.id] = {raftCoreNew(&options), raftCoreFree};
      step(server.id, raftCoreStart, 1, 0, nullptr, 1, &first, 1);
    }
    pass(1'500);
    commitsAtOnce();  // followers are probed until they acknowledge an entry
    pass(kHeartbeatMs);
  }

  void pass(uint64_t ms) {
    for (; ms > 0; --ms) {
      if (++nowMs_ >= raftCoreTimeoutMs(leader())) fireTimer();
    }
  }
  void stall(uint64_t ms) { nowMs_ += ms; }
  void fireTimer() { step(1, raftCoreTimeout); }
  bool commitsAtOnce() {
    auto entry = command();
    step(1, raftCoreSubmit, &entry, 1);
    return raftCoreCommitIndex(leader()) == raftCoreEntryCount(leader());
  }
  void disconnect(uint64_t id) { unreachable_.insert(id); }
  RaftCore* leader() { return cores_[1].get(); }

 private:
  RaftCoreEntry command() { return {raftCoreTerm(leader()), RAFT_CORE_COMMAND, "command", 8}; }

  template <typename Event, typename... Arguments>
  void step(uint64_t id, Event event, Arguments... arguments) {
    RaftCoreUpdate update;
    ASSERT_EQ(event(cores_[id].get(), nowMs_, arguments..., &update), RAFT_CORE_OK);
    if (update.entryCount > 0)
      step(id, raftCorePersisted, update.entriesIndex + update.entryCount - 1);
    for (unsigned i = 0; i < update.messageCount; ++i) deliver(id, update.messages[i]);
    raftCoreUpdateFree(&update);
  }

  void deliver(uint64_t from, RaftCoreMessage message) {
    auto to = message.peer;
    std::vector entries(message.entryCount, command());
    message.peer = from;
    message.entries = entries.data();
    if (!unreachable_.contains(to)) step(to, raftCoreReceive, &message);
  }

  std::map<uint64_t, std::shared_ptr<RaftCore>> cores_;
  std::set<uint64_t> unreachable_;
  uint64_t nowMs_ = 0;
};

TEST(RaftCoreTimers, NoEntryWaitsForAHeartbeatAfterEarlyTimers) {
  for (uint32_t seed = 1; seed <= 200; ++seed) {
    std::mt19937 random(seed);
    ThreeCores group;
    for (int early = 0; early < 3; ++early) {
      group.pass(random() % 300);
      group.fireTimer();
    }
    ASSERT_TRUE(group.commitsAtOnce()) << "seed " << seed;
  }
}

TEST(RaftCoreTimers, NoEntryWaitsForAHeartbeatWhileAFollowerIsDown) {
  ThreeCores group;
  group.disconnect(3);
  for (uint64_t idleMs = 0; idleMs < 700; ++idleMs) {
    group.pass(idleMs);
    ASSERT_TRUE(group.commitsAtOnce()) << "after " << idleMs << " ms";
  }
}

TEST(RaftCoreTimers, ALeaderThatIsCutOffStepsDownAfterTheElectionTimeout) {
  ThreeCores group;
  ASSERT_TRUE(group.commitsAtOnce());
  group.disconnect(2);
  group.disconnect(3);
  group.pass(ThreeCores::kElectionMs);
  EXPECT_TRUE(raftCoreLeads(group.leader()));
  group.pass(uint64_t{2} * ThreeCores::kHeartbeatMs);
  EXPECT_FALSE(raftCoreLeads(group.leader()));
}

TEST(RaftCoreTimers, AfterAStallFollowersHaveTheWholeElectionTimeoutToAnswer) {
  ThreeCores group;
  group.disconnect(2);
  group.disconnect(3);
  group.stall(1'000);
  group.fireTimer();
  group.pass(ThreeCores::kElectionMs - 1);
  EXPECT_TRUE(raftCoreLeads(group.leader()));
}

}  // namespace
}  // namespace dfs
