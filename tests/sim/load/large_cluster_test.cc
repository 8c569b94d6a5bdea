// A cluster so large that its leader writes status and metrics in steps.

#include "tests/sim/history.h"

#include <nlohmann/json.hpp>

namespace dfs {
namespace {

TEST(LargeCluster, ReportsInStepsSayTheSameAndOutlastTheTerm) {
  History c({.stores = 128, .clients = 1, .replicas = 2, .nameservers = 3}, true, 7);
  c.killStore(5);
  c.pass(5'000);
  auto first = c.leader().value();
  auto& server = c.name(first);
  auto atOnce = nlohmann::json::parse(server.statusJson());
  auto status = server.statusInSteps();
  ASSERT_FALSE(status.poll(c.world.scope)) << "it took no steps";
  auto inSteps = nlohmann::json::parse(c.world.wait(kj::mv(status)));
  for (auto* key : {"chains", "counts", "classes", "space"}) EXPECT_EQ(inSteps[key], atOnce[key]);
  EXPECT_EQ(inSteps["stores"].size(), 128U);
  EXPECT_NE(inSteps["health"].dump().find("STORE_DOWN"), std::string::npos);
  auto degraded = "\ndfs_nameserver_chains_degraded " + atOnce["chains"]["degraded"].dump() + "\n";
  EXPECT_NE(c.world.wait(server.metricsInSteps()).find(degraded), std::string::npos);

  // They take turns, so the last ones are still waiting when another member leads.
  kj::Vector<kj::Promise<std::string>> waiting;
  for (int i = 0; i < 500; ++i) waiting.add(server.statusInSteps());
  auto metrics = server.metricsInSteps();
  auto next = c.member((first + 1) % 3)->replicator().self();
  EXPECT_EQ(c.get<GroupAnswer>(c.member(first)->manager().lead(next)).err, Errno::OK);
  auto last = nlohmann::json::parse(c.world.wait(kj::mv(waiting.back())));
  EXPECT_EQ(last["nameservers"].size(), 3U);
  EXPECT_EQ(last["stores"].size(), 0U);
  EXPECT_EQ(c.world.wait(kj::mv(metrics)).find("dfs_nameserver_chains"), std::string::npos);
}

}  // namespace
}  // namespace dfs
