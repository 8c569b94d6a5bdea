#pragma once
// Restored metadata may have snapshots and history whose blocks were overwritten or deleted after
// the copy was made. This keeps such blocks from being read or cloned as if they were intact (F13).
//
// Thread: the loop's. Owner: Sessions. The constructor's arguments outlive this object, and a
// call's arguments outlive the call.
// Both calls throw OVERLOADED while the stores cannot answer. The client then repeats its request.

#include "nameserver/cluster/store_blocks.h"
#include "nameserver/meta/operations.h"

#include <set>

namespace dfs {

class RestoredBlocks {
 public:
  RestoredBlocks(Env& env, Queries& queries, StoreAccess& cluster)
      : env_(env), queries_(queries), cluster_(cluster) {}
  KJ_DISALLOW_COPY(RestoredBlocks);

  Task<void> maskLost(uint64_t snapshot, capnp::List<schema::Row>::Builder rows);
  // Replaces each lost block by sequence number 0 of its chain, which no store has.
  Task<bool> hasLost(uint64_t snapshot, std::vector<meta::IndexedRow> rows);
  // `snapshot` is 0 if the block map entries belong to history.

 private:
  using Ends = std::map<BlockId, uint32_t>;
  Task<std::set<BlockId>> findLost(uint64_t snapshot, Ends ends);
  Task<StoredExtents> bestExtents(ChainId chain, std::vector<BlockId> blocks);

  Env& env_;
  Queries& queries_;
  StoreAccess& cluster_;
};

}  // namespace dfs
