#pragma once
// Which failures data survives (H1), for replicas and fragments alike: it is in *pieces*, of which some number is needed.
// Promises, health, healing, drains and conversions all rest on failuresSurvived().
//
// A value, made of a view. A store without a zone has its host for one. Stores that are away count; those that leave do not.

#include "common/cluster/view.h"

#include <array>
#include <span>
#include <unordered_map>

namespace dfs {

int failuresSurvived(std::span<uint8_t> piecesByDomain, size_t needed);
// How many of these disks, hosts or zones may fail, whichever they are. -1: the pieces are too few already. It sorts them.

struct FailureTolerance {
  uint8_t disks = 0, hosts = 0, zones = 0;
  bool operator==(const FailureTolerance&) const = default;
};

class Spread {
 public:
  explicit Spread(const View& view);

  FailureTolerance toleranceOf(const std::vector<NodeId>& pieces, size_t needed) const;
  uint32_t lack(const std::vector<NodeId>& nodes, size_t copies) const;
  // How many failures of hosts and zones these replicas survive too few, even if the rest of `copies` came to lie in the best
  // places. 0: as many as the cluster allows.
  bool hasZones() const { return hasZones_; }  // some store names one

  size_t hostOf(NodeId node) const { return of_.at(node.value)[0]; }
  size_t zoneOf(NodeId node) const { return of_.at(node.value)[1]; }
  // Numbers that are equal for the stores of one host, or of one zone.

 private:
  using Domains = std::array<size_t, 3>;  // host, zone, disk
  int survivedAt(size_t level, const std::vector<NodeId>& pieces, size_t needed) const;

  std::unordered_map<uint64_t, Domains> of_;
  std::array<size_t, 2> counts_{};
  bool hasZones_ = false;
};

}  // namespace dfs
