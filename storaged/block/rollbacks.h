#pragma once
// Finds the blocks whose discarded updates may have been synced (B14).
//
// Thread: any; a pure function.

#include "storaged/block/log_reader.h"

#include <set>

namespace dfs::block {

struct DiscardedTail {
  uint64_t lastSequence;            // of the records before the gap
  const std::set<BlockId>& undone;  // by such records, for want of their data
  const std::vector<StrayRecord>& strays;
  bool mayLackSyncRecords;  // the log is an older release's, or has unreadable sectors
};

std::set<BlockId> possiblySyncedBlocks(const DiscardedTail& tail);
// A damaged record may contribute an id that no block has.

}  // namespace dfs::block
