#pragma once
// Gives a class to the chains that were made before classes took effect (J2). Healing then replaces
// their members of the other class. A pure function.

#include "nameserver/cluster/pool.h"
#include "nameserver/cluster/store_summary.h"

namespace dfs {

struct ClassAssignment {
  std::vector<std::pair<ChainId, StorageClass>> chains;
  uint64_t bytesToMove = 0;
};

ClassAssignment assignClasses(const View& view, const StoreSummaries& stores, const Pools& pools);
// To all chains that await one. One whose members have the same class gets that. A mixed
// one gets the class with more room, or if it is empty, the one whose stores are in fewer chains.

size_t membersOutside(const View& view, const ChainInfo& chain, StorageClass storageClass);

}  // namespace dfs
