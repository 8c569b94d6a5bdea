#pragma once
// Checks cold blocks and their fragments against the rules for cold data (Z) by inspecting the
// stores directly. It uses none of the listings or reports of the chains' heads.
//
// Thread: the simulator's. An object holds the state of one instant.
// REQUIRES: the cluster has a leader.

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
    std::vector<Replica> replicas;  // Only those on serving members of the chain.
    std::vector<Fragment> fragments;
  };
  const std::map<BlockId, Block>& blocks() const { return blocks_; }
  size_t coldBlocks() const;
  size_t fragments() const;

  // Each of these returns the first problem, or an empty string.
  std::string undecodable() const;
  // Finds a cold block with too few fragments to decode. There must be none at any time, as long as
  // no more than m disks have lost data.

  std::string revivable() const;
  // Finds a block whose outdated fragments are still sealed, so that a recovery could bring back
  // old contents (Z9). There must be none at any time, as long as no disk has reverted to an older
  // state.

  std::string unsettled() const;
  // Finds a deviation from the final state, in which each cold block has all its fragments, sealed
  // and on distinct hosts, and no other fragments exist.

 private:
  bool sealCounts(BlockId id, const Fragment& fragment) const;

  SimCluster& cluster_;
  View view_;
  std::map<uint32_t, NodeId> nodes_;  // The node ids of the stores that can be inspected.
  std::map<BlockId, Block> blocks_;
};

}  // namespace dfs
