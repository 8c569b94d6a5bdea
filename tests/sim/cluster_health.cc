#include "tests/sim/cluster_health.h"

namespace dfs {
namespace {

size_t blocksWithLostUnits(BlockStore& store) {
  size_t count = 0;
  for (auto block : store.list(BlockId(), UINT32_MAX)) count += store.lost(block).any() ? 1 : 0;
  return count;
}

std::string stripeTrouble(Leader& leader) {
  for (const auto& [id, chain] : leader.cluster->view().chains) {
    for (const auto& stripe : chain.stripes) {
      const auto* report = leader.cluster->stripeReport({id, stripe.code});
      if (report == nullptr || report->epoch != chain.epoch ||
          !(report->isEmpty || report->complete.count() == stripe.code.width()))
        return "a stripe of chain " + std::to_string(id.value) + " is not complete";
    }
  }
  return "";
}

std::string latecomerTrouble(Leader& leader) {
  for (const auto& [id, chain] : leader.cluster->view().chains) {
    if (!chain.latecomers.empty()) return "chain " + std::to_string(id.value) + " has latecomers";
  }
  return "";
}

std::string viewTrouble(const View& view, uint32_t stores) {
  if (view.nodes.size() != stores) return "stores are missing in the view";
  for (const auto& [id, node] : view.nodes) {
    if (!node.online) return node.name + " is offline";
    if (node.role.duty == Duty::FILLING) return node.name + " has not got its share";
  }
  if (view.chains.empty()) return "there are no chains";
  for (const auto& [id, chain] : view.chains) {
    if (chain.servingCount() != chain.members.size() ||
        chain.members.size() != std::min<uint32_t>(chain.replicas, stores))
      return "chain " + std::to_string(id.value) + " is not whole";
  }
  return "";
}

}  // namespace

std::string membershipTrouble(SimCluster& cluster) {
  auto count = cluster.nameservers();
  if (count == 1) return "";
  auto leading = cluster.leader();
  if (!leading) return "no name server leads";
  auto& replicator = cluster.member(*leading)->replicator();
  const auto& configuration = replicator.configuration();
  if (configuration.members.size() != count) return "the group has other members";
  if (configuration.voters() != ((count - 1) | 1)) return "the group lacks voters";
  for (const auto& one : configuration.members) {
    if (!replicator.progress(one.id).fit()) return one.name + " does not keep up";
  }
  return "";
}

std::string replicaTrouble(SimCluster& cluster, uint32_t store, bool lostWritesExpected) {
  auto& server = cluster.store(store);
  auto marked = lostWritesExpected ? blocksWithLostUnits(server.store()) : 0;
  std::string status = server.statusJson(), key = "\"badBlocks\":";
  bool hasBad = std::stoul(status.substr(status.find(key) + key.size())) > marked;
  return hasBad ? cluster.storeName(store) + " has bad copies" : "";
}

std::string chainTrouble(SimCluster& cluster) {
  KJ_IF_MAYBE(view, cluster.view()) {
    if (auto why = viewTrouble(*view, cluster.stores()); !why.empty()) return why;
    auto leading = cluster.leader();
    if (!leading) return "no name server leads";
    auto& leader = *cluster.member(*leading)->leader();
    auto why = stripeTrouble(leader);
    return why.empty() ? latecomerTrouble(leader) : why;
  }
  return "the name server does not answer";
}

}  // namespace dfs
