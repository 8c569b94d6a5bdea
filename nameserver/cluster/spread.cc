#include "nameserver/cluster/spread.h"

#include <algorithm>

namespace dfs {

int failuresSurvived(std::span<uint8_t> piecesByDomain, size_t needed) {
  // The worst case spares the domains with the fewest pieces.
  std::ranges::sort(piecesByDomain);
  size_t left = 0;
  for (size_t spared = 0; spared < piecesByDomain.size(); ++spared) {
    left += piecesByDomain[spared];
    if (left >= needed) return static_cast<int>(piecesByDomain.size() - spared - 1);
  }
  return -1;
}

Spread::Spread(const View& view) {
  std::map<std::string, size_t> numbers;
  auto number = [&numbers](const std::string& name) {
    return numbers.emplace(name, numbers.size()).first->second;
  };
  std::set<size_t> hosts, zones;
  for (auto& [id, node] : view.nodes) {
    auto host = number("host " + node.host);
    auto zone = node.zone.empty() ? host : number("zone " + node.zone);
    of_[id.value] = {host, zone, id.value};
    hasZones_ = hasZones_ || !node.zone.empty();
    if (node.role.duty == Duty::DRAINING || node.role.duty == Duty::SUPERSEDED) continue;
    hosts.insert(host);
    zones.insert(zone);
  }
  counts_ = {hosts.size(), zones.size()};
}

int Spread::survivedAt(size_t level, const std::vector<NodeId>& pieces, size_t needed) const {
  constexpr size_t kDomainsMax = 32;  // more than a chain or a code has pieces
  std::array<size_t, kDomainsMax> domains{};
  std::array<uint8_t, kDomainsMax> counts{};
  size_t used = 0;
  for (auto node : pieces) {
    auto domain = of_.at(node.value).at(level);
    size_t at = std::find(domains.data(), domains.data() + used, domain) - domains.data();
    if (at == used) domains.at(used++) = domain;
    ++counts.at(at);
  }
  return failuresSurvived({counts.data(), used}, needed);
}

FailureTolerance Spread::toleranceOf(const std::vector<NodeId>& pieces, size_t needed) const {
  auto at = [&](size_t level) {
    return static_cast<uint8_t>(std::max(0, survivedAt(level, pieces, needed)));
  };
  return {.disks = at(2), .hosts = at(0), .zones = at(1)};
}

uint32_t Spread::lack(const std::vector<NodeId>& nodes, size_t copies) const {
  size_t lacking = 0;
  for (size_t level = 0; level < counts_.size(); ++level) {
    size_t distinct = copies - std::min(copies, nodes.size()) + survivedAt(level, nodes, 1) + 1;
    auto wanted = std::min(copies, counts_[level]);
    lacking += wanted - std::min(wanted, distinct);
  }
  return static_cast<uint32_t>(lacking);
}

}  // namespace dfs
