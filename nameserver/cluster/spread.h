#pragma once
// How far apart the copies of a chain lie (H1): on as many hosts, and in as many zones, as there are copies, or as the cluster has.
//
// A value, made of a view. A store without a zone has its host for one. Stores that are away count; those that leave do not.

#include "common/cluster/view.h"

#include <array>
#include <unordered_map>

namespace dfs {

class Spread {
 public:
  explicit Spread(const View& view);

  uint32_t lack(const std::vector<NodeId>& nodes, size_t copies) const;
  // How many hosts and zones these have too few, even if the rest of `copies` came to lie in the best places. 0: as it should be.

  size_t hostOf(NodeId node) const { return of_.at(node.value)[0]; }
  size_t zoneOf(NodeId node) const { return of_.at(node.value)[1]; }
  // Numbers that are equal for the stores of one host, or of one zone.

 private:
  using Domains = std::array<size_t, 2>;  // host, zone
  std::unordered_map<uint64_t, Domains> of_;
  Domains counts_{};
};

}  // namespace dfs
