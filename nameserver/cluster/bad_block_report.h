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

  std::map<BlockId, bool> listed = {};      // true: no other replica is good
  std::map<ChainId, Counts> unlisted = {};  // those that did not fit into the heartbeat
  bool isUnverified = false;                // it may have more, in any chain

  uint64_t count() const;
  std::set<ChainId> chainsToRepair() const;  // without those that have only lost blocks
  bool hasLost() const;
};

BadBlockReport readBadBlocks(capnp::List<schema::Registration::BadBlock>::Reader list,
                             schema::Damage::Reader damage);

BadBlockReport::Counts countBadBlocks(const std::vector<const BadBlockReport*>& reports);
// A block counts once, however many stores report it. A lower bound if several stores have unlisted blocks of one chain.

}  // namespace dfs
