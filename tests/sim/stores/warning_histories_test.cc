// Health is not ok while data has less protection than was agreed (H15), and no change of leader
// ends a warning or a refusal whose cause remains.

#include "tests/sim/mixed_history.h"
#include "tests/sim/stripe_history.h"

namespace dfs {
namespace {

using StoreOrder = schema::Admin::Order;

bool warnsOf(History& c, const std::string& code) {
  auto report = nlohmann::json::parse(c.get<std::string>(c.status()));
  return std::ranges::any_of(report["health"]["issues"],
                             [&](const auto& one) { return one["code"] == code; });
}

Errno acceptProtection(History& c) {
  return c.get<Errno>(c.commands.order(0, StoreOrder::ACCEPT_PROTECTION));
}

SimShape fourStoresInThreeZones() {
  auto shape = StripeHistory::shapeWith(4);
  shape.zones = 3;  // the first and the last store share one
  return shape;
}

TEST(AgreedProtection, H15ACodeThatLosesAZoneIsAWarningUntilItIsAccepted) {
  for (bool isColdBefore : {true, false}) {
    StripeHistory c(fourStoresInThreeZones(), 1);
    isColdBefore ? c.makeCold({2, 1}) : c.setRule({{2, 1}, kColdAfterSecDefault});
    c.destroy({2});
    c.setRule({{2, 1}, 0});
    ASSERT_TRUE(c.eventually([&c]() { return c.oracle().coldBlocks() == 1; }));
    c.pass(30'000);
    c.restartNames();
    c.pass(30'000);
    EXPECT_TRUE(warnsOf(c, "PROTECTION_DEGRADED"));
    EXPECT_EQ(acceptProtection(c), Errno::OK);
    EXPECT_FALSE(warnsOf(c, "PROTECTION_DEGRADED"));
    c.restartNames();
    c.pass(30'000);
    EXPECT_TRUE(c.reports("\"state\": \"ok\""));
    EXPECT_TRUE(c.reports("CODE_LACKS_ZONES"));
  }
}

TEST(AgreedProtection, ReplicasThatGatherOnOneMachineAreAWarningThatFinalizingRecords) {
  History c({.stores = 3, .replicas = 2, .storesPerHost = 2}, false);
  c.createWithFormat(kServedFormatMin);
  c.save(0, "file");
  c.killStore(2);
  ASSERT_EQ(c.get<Errno>(c.commands.order(2, StoreOrder::REMOVE)), Errno::OK);
  c.pass(30'000);
  EXPECT_TRUE(warnsOf(c, "PROTECTION_DEGRADED"));
  c.raiseFormat(kNameStoreFormat);
  c.restartNames();
  EXPECT_TRUE(warnsOf(c, "PROTECTION_DEGRADED"));
  c.addStore();
  c.pass(5'000);
  EXPECT_FALSE(warnsOf(c, "PROTECTION_DEGRADED"));
}

TEST(AgreedProtection, NamingZonesForTheFirstTimeLowersNothingButRenamingThemDoes) {
  History c({.stores = 3, .replicas = 2});
  auto restartIn = [&c](uint32_t store, const char* zone) {
    c.configureStore = [zone](StorageOptions& options) { options.zone = zone; };
    c.killStore(store);
    c.startStore(store);
    c.pass(5'000);
  };
  for (uint32_t i = 0; i < 3; ++i) restartIn(i, "east");
  restartIn(0, "west");
  EXPECT_FALSE(warnsOf(c, "PROTECTION_DEGRADED"));
  restartIn(0, "east");
  EXPECT_TRUE(warnsOf(c, "PROTECTION_DEGRADED"));
}

TEST(AgreedProtection, AMachineThatReturnsUnderAnotherNameLowersNothing) {
  History c({.stores = 3, .replicas = 2, .storesPerHost = 3});
  for (uint32_t i = 0; i < 3; ++i) c.killStore(i);
  c.restartNames();
  c.configureStore = [](StorageOptions& options) { options.host = "renamed"; };
  for (uint32_t i = 0; i < 3; ++i) {
    c.startStore(i);
    c.pass(3'000);
  }
  EXPECT_FALSE(warnsOf(c, "PROTECTION_DEGRADED"));
}

RunResult runLayoutChanges(uint64_t seed, uint32_t /*nameservers*/) {
  // The model counts the machines and zones of the stores that stay, and remembers the most.
  SimRandom random(seed * 7919 + 17);
  SimShape shape{.stores = 4, .clients = 0};
  shape.replicas = random.between(2, 3);
  shape.storesPerHost = random.between(1, 2);
  shape.zones = random.between(2, 3);
  History c(shape, true, seed);
  std::set<uint32_t> staying{0, 1, 2, 3};
  auto spread = [&]() {
    std::set<std::string> hosts, zones;
    for (auto i : staying) {
      hosts.insert(c.hostOf(i));
      zones.insert(c.zoneOf(i));
    }
    return std::pair(std::min<size_t>(hosts.size(), shape.replicas),
                     std::min<size_t>(zones.size(), shape.replicas));
  };
  auto agreed = spread();
  RunResult result;
  for (int step = 0; step < 12; ++step) {
    auto choice = random.below(8);
    auto store = static_cast<uint32_t>(random.below(c.stores()));
    if (choice < 5) {
      auto order = staying.erase(store) != 0 ? StoreOrder::DRAIN : StoreOrder::CANCEL_DRAIN;
      if (order == StoreOrder::CANCEL_DRAIN || staying.empty()) staying.insert(store);
      if (order == StoreOrder::CANCEL_DRAIN || !staying.contains(store))
        c.get<Errno>(c.commands.order(store, order));
    } else if (choice == 5) {
      c.restartNames();
    } else if (choice == 6) {
      staying.insert(c.addStore());
    } else if (acceptProtection(c) == Errno::OK) {
      agreed = spread();
    }
    c.pass(2'000);
    agreed = {std::max(agreed.first, spread().first), std::max(agreed.second, spread().second)};
    if (warnsOf(c, "PROTECTION_DEGRADED") != (agreed != spread()))
      result.failures.push_back("health is wrong after step " + std::to_string(step));
  }
  return result;
}

TEST(AgreedProtection, HealthFollowsTheLayoutAndTheAdministrator) {
  runSeeds(runLayoutChanges, 3);
}

TEST(MaintenanceHistories, H3NoMoreStoresOfAStripeThanItsParityAreGranted) {
  auto shape = StripeHistory::shapeWith(4);
  shape.replicas = 4;  // so that only the stripe is in the way
  for (uint8_t parity : {1, 2}) {
    StripeHistory c(shape, 1);
    c.makeCold({static_cast<uint8_t>(4 - parity), parity});
    for (uint32_t store = 0; store <= parity; ++store) {
      c.pass(5'000);
      EXPECT_EQ(c.get<Errno>(c.commands.order(store, StoreOrder::MAINTAIN, 600)),
                store < parity ? Errno::OK : Errno::BUSY);
    }
  }
}

TEST(MaintenanceHistories, H3OneOfTwoReplicasStaysOutOfMaintenance) {
  History c({.stores = 3, .replicas = 2});
  auto tell = [&c](uint32_t store, StoreOrder order, bool force = false) {
    return c.get<Errno>(c.commands.order(store, order, 600, force));
  };
  ASSERT_EQ(tell(0, StoreOrder::MAINTAIN), Errno::OK);
  c.restartNames();
  c.pass(5'000);
  EXPECT_EQ(tell(1, StoreOrder::MAINTAIN), Errno::BUSY);
  EXPECT_EQ(tell(0, StoreOrder::MAINTAIN), Errno::OK);  // an extension
  EXPECT_EQ(tell(0, StoreOrder::END_MAINTENANCE), Errno::OK);
  EXPECT_EQ(tell(1, StoreOrder::MAINTAIN), Errno::OK);
  EXPECT_EQ(tell(0, StoreOrder::MAINTAIN, true), Errno::OK);
  EXPECT_EQ(tell(2, StoreOrder::REMOVE), Errno::BUSY);
}

TEST(MaintenanceHistories, H3AStoreThatANewLeaderHasNotHeardYetMayBeTheLastOneServing) {
  History c({.stores = 2, .replicas = 2});
  c.killStore(1);
  c.save(0, "file");
  c.world.network.cut("store1", "names");
  c.restartNames();
  EXPECT_EQ(c.get<Errno>(c.commands.order(0, StoreOrder::MAINTAIN, 600)), Errno::BUSY);
}

RunResult runFindings(uint64_t seed, uint32_t /*nameservers*/) {
  // The model knows which of two faults exist. A new leader must name them in its first report.
  SimRandom random(seed * 7919 + 19);
  MixedHistory c({.stores = 3, .replicas = 2}, seed);
  auto directory = c.mkdir("important");
  c.put(directory, "file");
  bool isDamaged = false, lacksReplicas = false;
  RunResult result;
  for (int step = 0; step < 5; ++step) {
    if (random.chance(50)) {
      lacksReplicas = !lacksReplicas;
      c.setPolicy(directory, StoragePolicy{StorageClass::ANY, uint8_t(lacksReplicas ? 3 : 0)});
    } else if (isDamaged = !isDamaged; isDamaged) {
      auto placed = c.blocksOf(c.put(kRootInode, "damaged")).at(0);
      for (auto i : placed.stores)
        EXPECT_EQ(c.get(c.store(i).store().erase(placed.block)), Errno::OK);
      c.restartNames();  // it scans at once
    } else {
      EXPECT_EQ(c.get(c.vfs(0).unlink(kRootInode, "damaged", {})), Errno::OK);
    }
    auto isRight = [&]() {
      return warnsOf(c, "FILES_DAMAGED") == isDamaged &&
             warnsOf(c, "POLICY_NOT_MET") == lacksReplicas;
    };
    if (!c.soon(isRight))
      result.failures.push_back("the scan fails at step " + std::to_string(step));
    c.pass(15'000);
    c.restartNames();
    for (int look = 0; look < 20; ++look, c.pass(random.below(400))) {
      if (!isRight())
        result.failures.push_back("a new leader errs at step " + std::to_string(step));
    }
  }
  return result;
}

TEST(RecordedFindings, R10ANewLeaderGoesOnWarningUntilItHasLookedItself) {
  runSeeds(runFindings, 3);
}

}  // namespace
}  // namespace dfs
