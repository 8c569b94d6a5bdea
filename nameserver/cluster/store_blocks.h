#pragma once
// The name server's calls to one store about individual blocks.
//
// Thread: the loop's. `env` and `cluster` outlive each call.
// Errors: AGAIN, the store did not answer or does not serve the chain in that epoch.

#include "common/async/task.h"
#include "common/base/hole_map.h"
#include "nameserver/cluster/cluster_roles.h"

#include <optional>

namespace dfs {

constexpr BlockId lastBlockOf(ChainId chain) {
  return BlockId(chain, BlockId(UINT64_MAX).sequence());
}

struct ChainReplica {
  NodeId node;
  uint64_t epoch = 0;  // of the chain
};
std::vector<ChainReplica> servingReplicas(const View& view, ChainId chain);  // the head first

struct StoredExtent {
  BlockId block;
  uint64_t epoch = 0, version = 0;    // of its last update
  uint32_t length = 0;                // 0: it is not there
  std::optional<HoleMap> holes = {};  // none: it is not there
  ErasureCode code = {};              // none: it has replicas
  bool isLost = false;  // only from the head: it is cold, and a part cannot be decoded
};
using StoredExtents = std::vector<StoredExtent>;

Task<Outcome<StoredExtents>> askExtents(Env& env, StoreAccess& cluster, ChainReplica replica,
                                        std::vector<BlockId> blocks);
// In the order of `blocks`: at most kInventoryBlocksMax, all of one chain.

Task<Outcome<std::vector<uint32_t>>> askIntactBytes(Env& env, StoreAccess& cluster, NodeId store,
                                                    std::vector<BlockId> blocks);
// As NodeControl.intact: for each block, its length up to the first lost unit.

struct Inventory {
  std::vector<BlockId> blocks = {};  // in order; perhaps fewer than were asked for
  bool atEnd = false;                // otherwise there is at least one
};
Task<Inventory> askInventory(Env& env, kj::Maybe<schema::NodeControl::Client> store, BlockId above,
                             uint32_t blocksMax);
// Throws if the store is null or gives no such answer.

Task<Errno> trimBlock(Env& env, StoreAccess& cluster, ChainReplica head, StoredExtent to);
// As NodeControl.trim.

struct ConversionAnswer {
  std::vector<BlockId> unsuitable = {};
  Errno lastFailure = Errno::OK;
};
Task<Outcome<ConversionAnswer>> askConversions(Env& env, StoreAccess& cluster, ChainReplica head,
                                               BlockId above, BlockId upTo, StoredExtents wanted);
// As NodeControl.convert. Each extent is as the head told it, but with the code that it is to have.

}  // namespace dfs
