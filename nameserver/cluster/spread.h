#pragma once
// Computes which failures data survives (H1). Replicas and fragments are treated alike, as *pieces*
// of which some number is needed. Promises of protection, health, healing, drains and conversions
// all rest on failuresSurvived().
//
// Spread is a value that is computed from a view. A store without a zone uses its host as its zone.
// Stores that are down count, but stores that are leaving the cluster do not.

#include "common/cluster/view.h"

#include <array>
#include <span>
#include <unordered_map>

namespace dfs {

int failuresSurvived(std::span<uint8_t> piecesByDomain, size_t needed);
// Returns how many of these disks, hosts or zones may fail in the worst case, or -1 if there are
// too few pieces already. Sorts `piecesByDomain`.

struct FailureTolerance {
  uint8_t disks = 0, hosts = 0, zones = 0;
  bool operator==(const FailureTolerance&) const = default;
};

class Spread {
 public:
  explicit Spread(const View& view);

  FailureTolerance toleranceOf(const std::vector<NodeId>& pieces, size_t needed) const;
  uint32_t lack(const std::vector<NodeId>& nodes, size_t copies) const;
  // Returns by how many host and zone failures these replicas fall short of what the cluster
  // allows, even if the rest of the `copies` replicas were placed ideally. Zero means no shortfall.

  bool hasZones() const { return hasZones_; }  // Returns whether any store names a zone.

  size_t hostOf(NodeId node) const { return of_.at(node.value)[0]; }
  size_t zoneOf(NodeId node) const { return of_.at(node.value)[1]; }
  // These two return numbers that are equal for the stores of one host, or of one zone.

 private:
  using Domains = std::array<size_t, 3>;  // host, zone, disk
  int survivedAt(size_t level, const std::vector<NodeId>& pieces, size_t needed) const;

  std::unordered_map<uint64_t, Domains> of_;
  std::array<size_t, 2> counts_{};
  bool hasZones_ = false;
};

}  // namespace dfs
