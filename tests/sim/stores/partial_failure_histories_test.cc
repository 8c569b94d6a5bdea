// One machine fails halfway, with its name server and its store (H4, L3).

#include "tests/sim/group_history.h"

namespace dfs {
namespace {

constexpr uint64_t kPauseMsMax = 10'000;

struct PartialFailureHistory : GroupHistory {
  explicit PartialFailureHistory(uint64_t seed = 7) : GroupHistory(3, true, seed) {}

  uint64_t longestPauseMs(uint64_t forMs) {
    uint64_t longest = 0;
    auto timed = [&](auto call) {
      auto beganMs = nowMs();
      KJ_DEFER(longest = std::max(longest, nowMs() - beganMs));
      return call();
    };
    for (auto endMs = nowMs() + forMs; nowMs() < endMs; pass(200)) {
      auto name = std::to_string(++links);
      auto made = timed([&] { return makeWritten(name.c_str(), std::string(200'000, 'x')); });
      EXPECT_EQ(timed([&] { return get(vfs(0).fsync(made.attr.ino, false)); }), Errno::OK);
      EXPECT_EQ(timed([&] { return read(1, open(1, name.c_str())); }), std::string(100, 'x'));
    }
    return longest;
  }
  std::string issues() { return statusOf(leading())["health"]["issues"].dump(); }
  void expectOthersServe(uint32_t faulty) {
    auto now = member(leading())->queries().view();
    for (auto& [id, chain] : now.chains) {
      for (auto& member : chain.members) {
        if (now.node(member.node)->name != storeName(faulty))
          ASSERT_EQ(member.state, MemberState::SERVING) << issues();
      }
    }
  }
};

template <typename SetFault> void expectShortPause(const char* symptom, SetFault setFault) {
  for (bool leads : {false, true}) {
    PartialFailureHistory c;
    auto faulty = leads ? c.leading() : c.follower();
    c.longestPauseMs(2'000);
    for (auto& machine : {c.nameMachine(faulty), c.storeName(faulty)}) setFault(c, machine, true);
    auto pauseMs = c.longestPauseMs(40'000);
    testing::Test::RecordProperty(leads ? "leaderPauseMs" : "pauseMs", static_cast<int>(pauseMs));
    EXPECT_LE(pauseMs, kPauseMsMax) << "leader: " << leads;
    EXPECT_NE(c.issues().find(c.storeName(faulty)), std::string::npos) << c.issues();
    EXPECT_NE(c.issues().find(symptom), std::string::npos) << c.issues();
    c.expectOthersServe(faulty);
    EXPECT_NE(c.leading(), faulty);
    for (auto& machine : {c.nameMachine(faulty), c.storeName(faulty)}) setFault(c, machine, false);
    c.expectWhole();
  }
}

auto atPort(PortFault fault) {
  return [fault](SimCluster& c, const std::string& machine, bool on) {
    c.world.network.setFault(machine, on ? std::optional(fault) : std::nullopt);
  };
}

TEST(PartialFailures, LargePacketsAreDropped) {
  expectShortPause("MTU", atPort({.packetBytesMax = 1400}));
}

TEST(PartialFailures, JumboFramesAreDropped) {
  expectShortPause("MTU", atPort({.packetBytesMax = 8000}));
}

TEST(PartialFailures, AMachineCannotBeCalled) {
  expectShortPause("behind a firewall", atPort({.refusesCalls = true}));
}

TEST(PartialFailures, AMachineCannotCall) {
  expectShortPause("unreachable", atPort({.cannotCall = true}));
}

TEST(PartialFailures, ALinkCrawls) {
  expectShortPause("very slow", atPort({.bytesPerSec = 30'000}));
}

TEST(PartialFailures, ALinkLosesManyPackets) {
  expectShortPause("packets", atPort({.lossPercent = 15}));
}

TEST(PartialFailures, ADiskCrawls) {
  expectShortPause("seconds to sync", [](SimCluster& c, const std::string& machine, bool on) {
    uint64_t syncUs = on ? 12'000'000 : 1'000;
    c.machineOf(machine).disk.setDelayUs(5, 60, syncUs, syncUs);
  });
}

TEST(PartialFailures, AFirewallRefusesOnlyNewConnections) {
  // The probes have their connections already; data has none yet.
  PartialFailureHistory c;
  c.pass(5'000);
  c.world.network.setFault(c.storeName(2), PortFault{.refusesNewCalls = true});
  EXPECT_LE(c.longestPauseMs(30'000), kPauseMsMax);
  EXPECT_NE(c.issues().find("behind a firewall"), std::string::npos) << c.issues();
}

TEST(PartialFailures, ALeaderThatNewClientsCannotReachGivesWay) {
  PartialFailureHistory c;
  auto faulty = c.leading();
  c.world.network.setFault(c.nameMachine(faulty), PortFault{.refusesNewCalls = true});
  c.pass(kPauseMsMax);
  EXPECT_NE(c.leading(), faulty);
}

TEST(PartialFailures, ALinkThatFailsOnAndOffStaysOut) {
  PartialFailureHistory c;
  for (int round = 0; round < 8; ++round) {
    c.world.network.setFault(c.storeName(2), PortFault{.refusesCalls = true});
    c.pass(3'500);
    c.world.network.setFault(c.storeName(2), std::nullopt);
    c.pass(4'500);
    EXPECT_TRUE(round < 2 || c.says(c.leading(), "STORE_IMPAIRED")) << c.issues();
  }
  c.expectWhole();
}

TEST(PartialFailures, RandomFaultsOfOneMachine) {
  auto* wanted = getenv("DFS_SIM_SEEDS");
  for (uint64_t seed = 1; seed <= (wanted == nullptr ? 6 : std::stoul(wanted)); ++seed) {
    PartialFailureHistory c(seed);
    auto& random = c.world.random;
    PortFault faults[] = {{.packetBytesMax = random.between(600, 8'000)},
                          {.refusesCalls = true},
                          {.cannotCall = true},
                          {.bytesPerSec = random.between(5'000, 150'000)},
                          {.lossPercent = static_cast<uint32_t>(random.between(5, 50))},
                          {.refusesNewCalls = true}};
    auto faulty = static_cast<uint32_t>(random.below(c.stores()));
    c.longestPauseMs(random.below(5'000));
    for (auto& machine : {c.nameMachine(faulty), c.storeName(faulty)})
      c.world.network.setFault(machine, faults[seed % std::size(faults)]);
    EXPECT_LE(c.longestPauseMs(25'000), kPauseMsMax) << "seed " << seed << c.issues();
  }
}

TEST(PartialFailures, NoStoreIsTakenOutWhereAllAreSlow) {
  PartialFailureHistory c;
  for (uint32_t i = 0; i < c.stores(); ++i) {
    c.world.network.setFault(c.storeName(i), PortFault{.bytesPerSec = 100'000});
    c.machineOf(c.storeName(i)).disk.setDelayUs(5, 60, 5'000'000, 5'000'000);
  }
  for (int second = 0; second < 60; ++second) {
    c.pass(1'000);
    ASSERT_EQ(c.statusOf(c.leading())["chains"]["degraded"], 0) << c.issues();
  }
}

TEST(PartialFailures, ALinkThatIsSlowBecauseItIsFullStaysInService) {
  GroupHistory c(3, false);
  c.configureStore = [&c](StorageOptions& options) {
    options.interfaceBytes = [&c]() { return c.nowMs() * 2'500; };
  };
  c.create();
  c.world.network.setFault(c.storeName(2), PortFault{.bytesPerSec = 50'000});
  for (int second = 0; second < 60; ++second) {
    c.pass(1'000);
    ASSERT_EQ(c.statusOf(c.leading())["chains"]["degraded"], 0);
  }
}

TEST(PartialFailures, ManyStoresThatAreLateTogetherStayInService) {
  History c({.stores = 6, .clients = 1, .replicas = 2});
  auto before = c.member(0)->queries().view();
  for (uint32_t i = 0; i < c.stores(); ++i) c.world.network.cut(c.storeName(i), c.nameMachine(0));
  c.pass(5'000);
  c.world.network.healAll();
  c.pass(10'000);
  EXPECT_TRUE(c.member(0)->queries().view().chains == before.chains);
}

TEST(PartialFailures, HealthNamesAStuckClient) {
  PartialFailureHistory c;
  auto made = c.make(0, "f");
  for (uint32_t i = 0; i < c.stores(); ++i) c.world.network.cut(c.clientName(0), c.storeName(i));
  auto written = c.writing(0, made.opened.handle, "text").eagerlyEvaluate(nullptr);
  c.pass(kPauseMsMax);
  EXPECT_NE(c.issues().find("client1 has a client that waits for store"), std::string::npos);
  c.world.network.healAll();
  EXPECT_TRUE(c.get(kj::mv(written)).ok());
  EXPECT_EQ(c.get(c.vfs(0).fsync(made.attr.ino, false)), Errno::OK);
  c.pass(2'000);
  EXPECT_EQ(c.issues(), "[]");
}

}  // namespace
}  // namespace dfs
