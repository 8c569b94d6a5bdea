#pragma once
// Checks cold blocks and their fragments by looking into the stores (Z). It uses none of the heads'
// listings or reports.
//
// Thread: the simulator's. A value, of one instant. REQUIRES: a leader.

#include "storaged/block/manifest.h"
#include "tests/sim/sim_cluster.h"

namespace dfs {

class FragmentOracle {
 public:
  explicit FragmentOracle(SimCluster& cluster);

  struct Fragment {
    uint32_t store;
    BlockId key;
    FragmentLabel label;
  };
  struct Replica {
    uint32_t store;
    StoredBlock state;
    std::optional<Manifest> manifest;
  };
  struct Block {
    bool isNamed = false;
    std::vector<Replica> replicas;  // at serving members
    std::vector<Fragment> fragments;
  };
  const std::map<BlockId, Block>& blocks() const { return blocks_; }
  size_t coldBlocks() const;
  size_t fragments() const;

  // Each returns the first problem, or nothing.
  std::string undecodable() const;  // at any time, while no more than m disks have lost data
  std::string revivable() const;    // at any time, while no disk has gone back: outdated seals (Z9)
  std::string unsettled() const;
  // In the end each cold block has all its fragments, sealed and on distinct hosts, and no others exist.

 private:
  bool sealCounts(BlockId id, const Fragment& fragment) const;

  SimCluster& cluster_;
  View view_;
  std::map<uint32_t, NodeId> nodes_;  // of the stores that can be looked into
  std::map<BlockId, Block> blocks_;
};

}  // namespace dfs
