#pragma once
// The name server's calls to one store about individual blocks.
//
// Thread: the loop's. `env` and `cluster` outlive each call.
// Errors: AGAIN means that the store did not answer, or does not serve the chain in that epoch.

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
  uint64_t epoch = 0;  // The chain's epoch.
};
std::vector<ChainReplica> servingReplicas(const View& view, ChainId chain);
// The head comes first.

struct StoredExtent {
  BlockId block;
  uint64_t epoch = 0, version = 0;    // Both are those of the block's last update.
  uint32_t length = 0;                // Zero if the store does not have the block.
  std::optional<HoleMap> holes = {};  // Unset if the store does not have the block.
  ErasureCode code = {};              // Unset if the block is stored as replicas.
  bool isLost = false;
  // The block is cold, and a part of it cannot be decoded. Only the head reports this.
};
using StoredExtents = std::vector<StoredExtent>;

Task<Outcome<StoredExtents>> askExtents(Env& env, StoreAccess& cluster, ChainReplica replica,
                                        std::vector<BlockId> blocks);
// Returns the extents in the order of `blocks`, which must all belong to one chain and number at
// most kInventoryBlocksMax.

Task<Outcome<std::vector<uint32_t>>> askIntactBytes(Env& env, StoreAccess& cluster, NodeId store,
                                                    std::vector<BlockId> blocks);
// Calls NodeControl.intact, which returns each block's length up to its first lost unit.

struct Inventory {
  std::vector<BlockId> blocks = {};  // Ascending. There may be fewer than were requested.
  bool atEnd = false;                // If false, `blocks` is not empty.
};
Task<Inventory> askInventory(Env& env, kj::Maybe<schema::NodeControl::Client> store, BlockId above,
                             uint32_t blocksMax);
// Throws if `store` is null, does not answer, or sends a malformed inventory.

Task<Errno> trimBlock(Env& env, StoreAccess& cluster, ChainReplica head, StoredExtent to);
// Calls NodeControl.trim.

struct ConversionAnswer {
  std::vector<BlockId> unsuitable = {};
  Errno lastFailure = Errno::OK;
};
Task<Outcome<ConversionAnswer>> askConversions(Env& env, StoreAccess& cluster, ChainReplica head,
                                               BlockId above, BlockId upTo, StoredExtents wanted);
// Calls NodeControl.convert. Each extent is as the head reported it, except that it has the code to
// which the block is to be converted.

}  // namespace dfs
