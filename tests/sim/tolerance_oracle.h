#pragma once
// Checks that health is ok only while all data would survive as many failures as its policy
// promises, or has promised before. It inspects the stores, tries each set of disks, machines and
// zones, and uses none of the product's counting.
//
// Thread: the simulator's. Owner: SimCluster.

#include "nameserver/cluster/spread.h"

#include <map>
#include <string>
#include <vector>

namespace dfs {

class SimCluster;

struct StoredForm {
  // How a block is stored on the disks.
  ErasureCode code;  // Empty if the block is stored as replicas.
  std::set<std::pair<uint32_t, uint32_t>> pieces;
  // Each piece's store and fragment position. The position of a replica is 0.

  FailureTolerance survives;
  bool operator==(const StoredForm&) const = default;
};

std::map<BlockId, StoredForm> storedForms(SimCluster& cluster);
// Covers the blocks that files or history use, and that a serving store has.
// REQUIRES: the cluster has a leader.
bool isBelow(FailureTolerance one, FailureTolerance other);
// Returns whether `one` tolerates fewer disk, host or zone failures than `other`.

std::string textOf(FailureTolerance tolerance);

class ToleranceOracle {
 public:
  explicit ToleranceOracle(SimCluster& cluster) : cluster_(cluster) {}
  KJ_DISALLOW_COPY(ToleranceOracle);

  void sample();  // Call it often. It checks the cluster every 2 s at most.
  const std::string& violation() const { return violation_; }  // The first violation, or "".
  uint64_t blocksChecked() const { return blocksChecked_; }

 private:
  SimCluster& cluster_;
  uint64_t nextMs_ = 0, blocksChecked_ = 0;
  std::map<BlockId, uint64_t> shortSinceMs_;
  // Since when each block has tolerated fewer failures than promised while health was ok.

  std::map<std::pair<ErasureCode, uint8_t>, FailureTolerance> highestPromises_;
  // Keyed by code or replica count. No run that uses this oracle accepts a lower protection.
  std::string violation_;
};

}  // namespace dfs
