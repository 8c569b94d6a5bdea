// Health warns of voters and replicas that would fail together.

#include "nameserver/admin/group_status.h"

#include "nameserver/cluster/health/health.h"
#include "tests/support/nameserver/test_cluster.h"

namespace dfs {
namespace {

View viewWith(const std::vector<std::pair<std::string, std::string>>& hostsAndZones) {
  View view;
  for (auto& [host, zone] : hostsAndZones) {
    NodeId id(view.nodes.size() + 1);
    view.nodes[id] = {
        .id = id, .host = host, .addresses = {host + ":7410"}, .online = true, .zone = zone};
  }
  return view;
}

std::string warning(const std::vector<HealthSentence>& all, const std::string& code) {
  auto found = std::ranges::find(all, code, &HealthSentence::code);
  return found == all.end() || found->notice ? "" : found->what;
}

std::string ofVoters(const View& view, const std::vector<std::string>& hosts) {
  GroupFacts facts{.self = 1};
  auto& members = facts.configuration.members;
  for (auto& host : hosts)
    members.push_back({.id = members.size() + 1, .addresses = {host + ":7400"}, .voter = true});
  std::vector<HealthSentence> all;
  addFailoverHealth(facts, view, all);
  return warning(all, "VOTERS_TOGETHER");
}

std::string ofFirstTwoStores(View view, uint64_t bytes = 1) {
  cluster_test::TestCluster cluster;
  StoreRegistry registry(cluster.process->env.clock);
  ChainId chain(1);
  view.chains[chain] = {
      chain, 1, 2, {{NodeId(1), MemberState::SERVING, 1}, {NodeId(2), MemberState::SERVING, 1}}};
  StoreSummaries summaries;
  for (auto& [id, node] : view.nodes) summaries[id].held[chain] = bytes;
  std::vector<HealthSentence> all;
  upkeep(all, {view, registry, Pools(view, {1}), summaries, Moves(), ClusterOptions(), 0});
  return warning(all, "REPLICAS_TOGETHER");
}

TEST(FailureDomains, AZoneWithMostVotersIsNamedIfThereAreThreeZones) {
  auto view = viewWith({{"a", "east"}, {"b", "east"}, {"c", "west"}, {"d", "north"}});
  EXPECT_EQ(ofVoters(view, {"a", "b", "c"}), "zone east has a majority of the voters");
  EXPECT_EQ(ofVoters(view, {"a", "c", "d"}), "");
  view.nodes.erase(NodeId(4));
  EXPECT_EQ(ofVoters(view, {"a", "b", "c"}), "");
}

TEST(FailureDomains, AHostOrZoneWithBothReplicasIsNamedIfThereIsAnother) {
  auto oneHost = viewWith({{"a", ""}, {"a", ""}, {"b", ""}});
  EXPECT_EQ(ofFirstTwoStores(oneHost), "host a holds several replicas of 1 chains");
  EXPECT_EQ(ofFirstTwoStores(oneHost, 0), "");
  EXPECT_EQ(ofFirstTwoStores(viewWith({{"a", ""}, {"a", ""}})), "");
  EXPECT_EQ(ofFirstTwoStores(viewWith({{"a", "east"}, {"b", "east"}, {"c", "west"}})),
            "zone east holds several replicas of 1 chains");
  EXPECT_EQ(ofFirstTwoStores(viewWith({{"a", "east"}, {"b", "west"}, {"c", "west"}})), "");
}

}  // namespace
}  // namespace dfs
