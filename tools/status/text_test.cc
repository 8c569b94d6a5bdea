#include "tools/status/cluster_text.h"
#include "tools/status/group_text.h"
#include "tools/status/security_text.h"
#include "tools/status/store_text.h"

#include <gtest/gtest.h>

namespace dfs::status {
namespace {

Store drainingStore() {
  return {.id = 4,
          .name = "s",
          .host = "h",
          .state = StoreState::ONLINE,
          .totalBytes = 20,
          .freeBytes = 10,
          .chains = {.serving = 3, .syncing = 1},
          .duty = StoreDuty::DRAINING,
          .maintainedUntil = "noon",
          .heldBytes = 5,
          .latency = {1.0, 2.5, true},
          .moving = Migration{.percent = 40, .text = "3 B left"},
          .scrub = {.periodSec = 45, .blocksRead = 1, .blocks = 2}};
}

TEST(ClusterText, ShowsClassesOnlyIfThereAreTwoAndPoliciesIfThereAreAny) {
  Cluster cluster{.stores = {{.name = "s", .state = StoreState::ONLINE, .storageClass = "ssd"}},
                  .classes = {{.name = "ssd", .stores = 1, .bytes = 20, .full = true}}};
  EXPECT_EQ(clusterText(cluster).find("ssd"), std::string::npos);
  EXPECT_EQ(clusterText(cluster).find("policies"), std::string::npos);
  cluster.classes.push_back({.name = "hdd", .stores = 2, .bytes = 90, .bytesFree = 50});
  cluster.policies = {3, 9, 4, true, {{"/a\nb", "ssd", 3, 7, 4}, {"/", "auto", 0, 2, 0, true}}};
  auto text = clusterText(cluster);
  for (auto* part : {R"(for files
  ssd    0 B of 20 B free on 1 store, full
  hdd    50 B of 90 B free on 2 stores
)",
                     R"(policies 3; 9 B misplaced, 4 B of it with too few replicas
  /a\x0ab      ssd   3 replicas        7 B misplaced, 4 B of it with too few replicas
  (no policy)  auto  default replicas  2 B misplaced
  and 2 more: `dfs policy ls`
)",
                     "  s  ssd  online"}) {
    EXPECT_NE(text.find(part), std::string::npos) << text;
  }
}

TEST(ClusterText, ShowsEverySectionOfALeader) {
  Cluster cluster{.version = "1.2",
                  .settings = {.replicas = 0, .effectiveReplicas = 2},
                  .health = {HealthState::WARN,
                             {{"A", false, "x\ny", "e", "noon", "d", "a"}},
                             {{.code = "B", .what = "z"}}},
                  .nameservers = {{.name = "n", .leading = true, .term = 2, .applied = 9}},
                  .group = Group(),
                  .stores = {drainingStore()},
                  .chains = Chains{6, 3, 2, 1},
                  .space = {2048, 1024},
                  .counts = Counts{.inodes = 7, .reclaimBlocks = 8},
                  .history = History{true, 1, 2, 3, 4},
                  .quotas = Quotas{2, 1, UsageState::COUNTING},
                  .snapshots = Snapshots{1, 2, 3},
                  .security = SecuritySummary{SecurityMode::CLOSED},
                  .backup = Backup{.time = "noon", .places = {"a", "b"}}};
  EXPECT_EQ(clusterText(cluster), R"(cluster  ?   version 1.2   HEALTH WARN  1 issue
security enabled
metadata n, leader, term 2, 9 entries applied
replicas 2 (auto)
space    1.0 KiB of 2.0 KiB free for files
chains   6: 3 full, 2 with fewer copies, 1 waiting
data     7 inodes, 8 freed blocks to delete
clients  0
history  kept for 1 day by default: 3 entries and versions, up to 4 B
quotas   2 (1 full), usage is still being counted; snapshots 1, holding up to 2 B; schedules 3
backup   of metadata at noon on a, b; automatic backups are off
stores
  s  online  10 B of 20 B free  latency 1.0 ms, disk 2.5 ms  serves 3 chains, resyncing 1, draining, slow

WARN  A  x\x0ay (since noon)
      effect : e
      doing  : d
      you can: a

NOTE  B  z
)");
}

TEST(ClusterText, WithoutALeaderShowsOnlyTheNameServers) {
  Cluster cluster{
      .version = "1.2",
      .health = {HealthState::CRITICAL, {{.code = "A", .critical = true, .what = "x"}}, {}},
      .nameservers = {{.name = "a"}, {.name = "b", .state = NameServerState::UNREACHABLE}},
      .group = Group{.members = 2}};
  EXPECT_EQ(clusterText(cluster), R"(cluster  ?   version 1.2   HEALTH CRITICAL  1 issue
metadata 2 name servers, no leader
  a  voter  online       up to date
  b  voter  unreachable  no reply

CRITICAL  A  x
)");
}

TEST(ClusterText, AHealthyFollowerDoesNotSpeakForTheCluster) {
  auto text = clusterText({.health = {HealthState::OK, {}, {}}, .group = Group{.leader = "a"}});
  EXPECT_NE(text.find("HEALTH UNKNOWN"), std::string::npos) << text;
  EXPECT_NE(text.find("only a follower answers"), std::string::npos) << text;
}

TEST(ClusterText, SkipsMissingSectionsAndPrintsUnknownStates) {
  auto text =
      clusterText(parse<Cluster>(R"({"health": {"state": "odd"}, "nameservers": [{"id": "n"}],
    "stores": [{"name": "s", "state": "asleep"}]})"));
  EXPECT_NE(text.find("HEALTH ODD\nmetadata n, term 0"), text.npos) << text;
  EXPECT_TRUE(
      text.ends_with("clients  0\nstores\n  s  asleep  0 B of 0 B free  -  serves 0 chains\n"))
      << text;
}

TEST(GroupText, OnlyTheLeaderStatesTheTolerance) {
  Group group{.leader = "a", .members = 5};
  EXPECT_EQ(groupSummary(group), "5 name servers, a leads");
  group.tolerates = 0;
  EXPECT_EQ(groupSummary(group), "5 name servers, a leads; tolerates no further failure");
  group.tolerates = 2;
  EXPECT_EQ(groupSummary(group), "5 name servers, a leads; tolerates 2 more failures");
}

TEST(GroupText, ListsRoleAndLag) {
  EXPECT_EQ(
      memberTable({{.name = "a", .tieBreaker = true, .lagEntries = 1, .addresses = {"x", "y"}}}),
      "NAME  ID  ROLE                STATE   LAG             ADDRESS\n"
      "a     1   voter, tie-breaker  online  1 entry behind  x,y\n");
  EXPECT_EQ(memberLag({.state = NameServerState::UNKNOWN}), "");
  EXPECT_EQ(memberLag({.state = NameServerState::UNREACHABLE, .silentMs = 7000}),
            "no reply for 7 s");
}

TEST(StoreText, ListsActivity) {
  auto store = drainingStore();
  store.storageClass = "ssd";
  EXPECT_EQ(nodeTable({store}),
            R"(NAME  ID  HOST  ZONE  CLASS  STATE   HOLDS  FREE  CHAINS  DOING
s     4   h     -     ssd    online  5 B    10 B  3       draining, 40%: 3 B left; in maintenance until noon
)");
}

TEST(StoreText, AnOfflineStoreIsNotShownAsScrubbing) {
  std::vector<Store> stores(3, drainingStore());
  stores[1].scrub.hurried = stores[2].scrub.hurried = true;
  stores[2].state = StoreState::OFFLINE;
  EXPECT_EQ(scrubTable(stores),
            "NAME  ROUND        BLOCKS READ  LAST ROUND ENDED  REPAIRED  STILL BAD\n"
            "s     within 45 s  1 of 2       never             0         0\n"
            "s     running now  1 of 2       never             0         0\n"
            "s     offline      1 of 2       never             0         0\n");
}

TEST(SecurityText, AConversionListsWhatHasNoKey) {
  Security security{.mode = SecurityMode::CONVERTING,
                    .keyless = {"store s"},
                    .machines = {{}, {}, {.revoked = true}}};
  EXPECT_TRUE(securityText(security).ends_with(
      "2 active, 1 revoked\ninvitations  0 open\n\nNot using a key yet:\n  store s\n"));
  security.mode = SecurityMode::CLOSED;
  EXPECT_TRUE(securityText(security).ends_with("0 open\n"));
}

TEST(SecurityText, ListsMachinesUnlessTheClusterIsOpen) {
  Machine machine{.name = "m", .role = Role::RESTRICTED, .path = "/x", .user = "1:2"};
  EXPECT_EQ(machineTable({.mode = SecurityMode::CLOSED, .machines = {machine}}),
            "NAME  ID        ROLE        STATE   JOINED  SESSIONS  STORES  RESTRICTIONS\n"
            "m     00000000  restricted  active  -       -         -       only /x, as 1:2\n");
  EXPECT_TRUE(machineTable({.mode = SecurityMode::OPEN}).starts_with("the cluster is open"));
  EXPECT_EQ(restrictionsText({.path = "/", .readOnly = true, .rootSquash = true}),
            "read-only, root squashed");
}

}  // namespace
}  // namespace dfs::status
