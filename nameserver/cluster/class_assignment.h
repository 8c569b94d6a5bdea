#pragma once
// Gives a class to the chains that were made before classes took effect (J2). Healing then replaces
// their members of the other class. A pure function.

#include "nameserver/cluster/pool.h"
#include "nameserver/cluster/store_summary.h"

#include <unordered_set>

namespace dfs {

struct ClassAssignment {
  std::vector<std::pair<ChainId, StorageClass>> chains;
  uint64_t bytesToMove = 0;
};

ClassAssignment assignClasses(const View& view, const std::map<ChainId, ChainInfo>& chains,
                              const StoreSummaries& stores, const Pools& pools);
// Assigns a class to the chains that await one. Only the stores of `view` are used. A chain whose
// members all have the same class gets that class. A mixed chain gets the class with more room or,
// if the chain is empty, the class whose stores are in fewer chains.

using StoreSet = std::unordered_set<uint64_t>;  // Faster than the view for a lookup per chain.
StoreSet storesOfClass(const View& view, StorageClass storageClass);
size_t membersOutside(const ChainInfo& chain, const StoreSet& stores);

}  // namespace dfs
