#include "nameserver/cluster/spread.h"

#include <algorithm>

namespace dfs {

Spread::Spread(const View& view) {
  std::map<std::string, size_t> numbers;
  auto number = [&numbers](const std::string& name) {
    return numbers.emplace(name, numbers.size()).first->second;
  };
  std::set<size_t> hosts, zones;
  for (auto& [id, node] : view.nodes) {
    auto host = number("host " + node.host);
    auto zone = node.zone.empty() ? host : number("zone " + node.zone);
    of_[id.value] = {host, zone};
    if (node.role.duty == Duty::DRAINING || node.role.duty == Duty::SUPERSEDED) continue;
    hosts.insert(host);
    zones.insert(zone);
  }
  counts_ = {hosts.size(), zones.size()};
}

uint32_t Spread::lack(const std::vector<NodeId>& nodes, size_t copies) const {
  size_t lacking = 0;
  for (size_t level = 0; level < counts_.size(); ++level) {
    size_t distinct = copies - std::min(copies, nodes.size());
    for (auto node = nodes.begin(); node != nodes.end(); ++node) {
      distinct += std::none_of(nodes.begin(), node, [&](NodeId other) {
        return of_.at(other.value)[level] == of_.at(node->value)[level];
      });
    }
    auto wanted = std::min(copies, counts_[level]);
    lacking += wanted - std::min(wanted, distinct);
  }
  return static_cast<uint32_t>(lacking);
}

}  // namespace dfs
