#include "nameserver/session/reports.h"

#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

struct ReportsAlone : LeaseLayer {
  using LeaseLayer::LeaseLayer;

  std::string healthCodes() {
    std::vector<HealthSentence> all;
    reports.addHealth(all);
    std::string codes;
    for (auto& one : all) codes += one.code + " ";
    return codes;
  }

  LockService locks{env.clock, queries, replicator, table, grace, holders, pins};
  SessionReports reports{env.clock, queries, cluster, table, grace, pins, leases.table(), locks};
};

TEST(SessionReports, FollowAnUnresponsiveHolderFromTheRecallToItsFencing) {
  Rig<ReportsAlone> r;
  r.connect(r.a);
  r.hold(kSessionA, kFileF);
  r.leases.startRecall(kFileF);
  EXPECT_EQ(r.healthCodes(), "");
  r.world.pass(kSessionPeriodMs + 100);
  EXPECT_EQ(r.healthCodes(), "RECALL_WAITING SESSION_SILENT ");
  r.leases.tick();
  r.world.pass(1);
  EXPECT_EQ(r.healthCodes(), "RECALL_WAITING SESSION_ENDING ");
  EXPECT_EQ(r.reports.recalls().at(0).path, "/f");
  EXPECT_EQ(r.reports.recalls().at(0).fencing, "store1");
  r.fence();
  EXPECT_EQ(r.healthCodes(), "");
}

}  // namespace
}  // namespace dfs::sessions_test
