#pragma once
// Finds the blocks whose discarded updates may have been synced (B14).
//
// Thread: any; a pure function.

#include "storaged/block/log_reader.h"

#include <set>

namespace dfs::block {

struct DiscardedTail {
  uint64_t lastSequence;  // The number of the last record before the gap.
  const std::set<BlockId>& undone;
  // The blocks whose updates before the gap were undone, because their data was missing.
  const std::vector<StrayRecord>& strays;
  bool mayLackSyncRecords;  // An older release wrote the log, or it has unreadable sectors.
};

std::set<BlockId> possiblySyncedBlocks(const DiscardedTail& tail);
// A damaged record may contribute an id that no block has.

}  // namespace dfs::block
