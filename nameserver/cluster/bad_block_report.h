#pragma once
// What a store has reported of its bad replicas, and their number in the cluster (H13).
//
// Thread: any; values.

#include "common/base/ids.h"

#include <rpc-schema/cluster.capnp.h>

#include <map>
#include <set>
#include <vector>

namespace dfs {

struct BadBlockReport {
  struct Counts {
    uint64_t repairable = 0, lost = 0;
  };

  std::map<BlockId, bool> listed = {};  // The value is true if no other replica is good.
  std::map<ChainId, Counts> unlisted = {};
  // Counts the blocks that did not fit into the heartbeat.

  bool isUnverified = false;  // The store may have more bad blocks, in any chain.

  uint64_t count() const;
  std::set<ChainId> chainsToRepair() const;  // Leaves out the chains whose bad blocks are all lost.
  bool hasLost() const;
};

BadBlockReport readBadBlocks(capnp::List<schema::Registration::BadBlock>::Reader list,
                             schema::Damage::Reader damage);

BadBlockReport::Counts countBadBlocks(const std::vector<const BadBlockReport*>& reports);
// A block counts once, however many stores report it. The result is a lower bound if several stores
// have unlisted blocks of one chain.

}  // namespace dfs
