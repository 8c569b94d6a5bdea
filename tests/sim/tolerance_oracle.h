#pragma once
// Checks that health is ok only while all data survives the failures that its policy promises, or has promised before. It looks into the
// stores, tries each set of disks, machines and zones, and uses none of the product's counting.
//
// Thread: the simulator's. Owner: SimCluster.

#include "nameserver/cluster/spread.h"

#include <map>
#include <string>
#include <vector>

namespace dfs {

class SimCluster;

struct StoredForm {
  // How a block lies on the disks.
  ErasureCode code;                                // none: as replicas
  std::set<std::pair<uint32_t, uint32_t>> pieces;  // the store, and the position of a fragment
  FailureTolerance survives;
  bool operator==(const StoredForm&) const = default;
};

std::map<BlockId, StoredForm> storedForms(SimCluster& cluster);
// Of the blocks that files or history use, and that a serving store has. REQUIRES: a leader.
bool isBelow(FailureTolerance one, FailureTolerance other);  // in any respect
std::string textOf(FailureTolerance tolerance);

class ToleranceOracle {
 public:
  explicit ToleranceOracle(SimCluster& cluster) : cluster_(cluster) {}
  KJ_DISALLOW_COPY(ToleranceOracle);

  void sample();                                               // often; it looks every few seconds
  const std::string& violation() const { return violation_; }  // the first one
  uint64_t blocksChecked() const { return blocksChecked_; }

 private:
  SimCluster& cluster_;
  uint64_t nextMs_ = 0, blocksChecked_ = 0;
  std::map<BlockId, uint64_t> shortSinceMs_;  // while health was ok
  std::map<std::pair<ErasureCode, uint8_t>, FailureTolerance> highestPromises_;
  // By code or replica count. No run that uses this oracle agrees to less.
  std::string violation_;
};

}  // namespace dfs
