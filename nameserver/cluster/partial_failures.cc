#include "nameserver/cluster/partial_failures.h"

#include <algorithm>

namespace dfs {
namespace {

// Stores probe in rounds of their own: the first report alone does not tell whose fault it is.
constexpr uint64_t kAllHaveProbedMs = 2'500;
constexpr uint32_t kHealthyDiskUs = 500'000;

using LiveStores = std::map<NodeId, const StoreLiveness*>;

void addLinkFaults(PartialFailures& all, const View& view, const LiveStores& live, uint64_t nowMs) {
  std::map<NodeId, std::set<std::string>> hosts, accusers;
  auto forEachFault = [&live](auto visit) {
    for (auto [id, store] : live) {
      for (auto& [other, link] : store->faultyLinks) {
        if (id != other && live.contains(other)) visit(id, other, link);
      }
    }
  };
  forEachFault([&](NodeId from, NodeId to, auto&) {
    hosts[from].insert(view.node(to)->host);
    hosts[to].insert(view.node(from)->host);
    accusers[to].insert(view.node(from)->host);
  });
  auto isConfined = [&](NodeId a, NodeId b) {
    return (hosts[a].size() > 1) != (hosts[b].size() > 1);
  };
  auto isOverload = [&](NodeId a, NodeId b, auto& link) {
    return link.fault == LinkFault::SLOW &&
           (!isConfined(a, b) || live.at(hosts[a].size() > 1 ? a : b)->congested);
  };
  bool allHaveProbed = false;
  forEachFault([&](NodeId from, NodeId to, auto& link) {
    if (isOverload(from, to, link)) return;
    allHaveProbed = allHaveProbed || nowMs >= link.sinceMs + kAllHaveProbedMs;
  });
  forEachFault([&](NodeId from, NodeId to, auto& link) {
    if (isOverload(from, to, link)) return;
    bool isClear = link.fault != LinkFault::SLOW && isConfined(from, to) && accusers[to].size() > 1;
    if (!allHaveProbed && !isClear) return;
    all[from].apart[to] = all[to].apart[from] = link.sinceMs;
    all[to].suspicion.accusers += 1;
  });
  for (auto& [id, one] : all) {
    one.suspicion.hosts = hosts[id].size();
    one.suspicion.stores = one.apart.size();
  }
}

void addStalledDisks(PartialFailures& all, const View& view, const LiveStores& live) {
  std::set<std::string> hosts;
  for (auto [id, store] : live) {
    if (store->diskStallsMs != 0) hosts.insert(view.node(id)->host);
  }
  if (hosts.size() != 1) return;
  for (auto [id, stalled] : live) {
    if (stalled->diskStallsMs == 0) continue;
    std::vector<NodeId> healthy;
    size_t slow = 0;
    for (auto [other, store] : live) {
      bool sharesDisk = store->space.disk != 0 && store->space.disk == stalled->space.disk;
      if (store->diskStallsMs != 0 || sharesDisk) continue;
      if (store->lastDiskProbeUs > kHealthyDiskUs) {
        ++slow;
      } else {
        healthy.push_back(other);
      }
    }
    if (slow >= healthy.size()) continue;
    for (auto other : healthy) {
      all[id].apart[other] = all[other].apart[id] = stalled->diskStallsMs;
      all[id].suspicion.diskStalls = true;
    }
  }
}

struct ReportedFaults {
  std::set<LinkFault> links;
  bool inbound = false, outbound = false, diskStalls = false;

  const char* text(bool reachesLeader) const {
    if (diskStalls) return "its disk takes seconds to sync";
    if (links.contains(LinkFault::SLOW)) return "its network link is very slow, or loses packets";
    if (links.contains(LinkFault::DROPS_LARGE))
      return "small packets pass and large ones do not, as with a wrong MTU or a very bad link";
    if (links.empty() || !reachesLeader) return "";
    if (inbound && outbound) return "it reaches the leader, but is cut off from other stores";
    return inbound ? "it can connect to others, but they cannot connect to it, as behind a firewall"
                   : "others can connect to it, but it cannot connect to them";
  }
};

}  // namespace

PartialFailures partialFailures(const View& view, const StoreRegistry& registry) {
  LiveStores live;
  for (auto& [id, node] : view.nodes) {
    if (registry.isResponsive(node)) live[id] = registry.find(id);
  }
  PartialFailures all;
  addLinkFaults(all, view, live, registry.nowMs());
  addStalledDisks(all, view, live);
  return all;
}

bool isToBlame(const PartialFailures& all, NodeId node) {
  auto& one = all.at(node);
  return std::ranges::all_of(
      one.apart, [&](auto& other) { return all.at(other.first).suspicion < one.suspicion; });
}

std::map<NodeId, std::string> symptoms(const View& view, const StoreRegistry& registry) {
  std::map<NodeId, ReportedFaults> reported;
  for (auto& [id, node] : view.nodes) {
    if (!registry.isResponsive(node)) continue;
    reported[id].diskStalls = registry.find(id)->diskStallsMs != 0;
    for (auto& [other, link] : registry.find(id)->faultyLinks) {
      for (auto end : {id, other}) reported[end].links.insert(link.fault);
      reported[id].outbound = reported[other].inbound = true;
    }
  }
  std::map<NodeId, std::string> all;
  for (auto& [id, node] : view.nodes) all[id] = reported[id].text(registry.isResponsive(node));
  return all;
}

}  // namespace dfs
