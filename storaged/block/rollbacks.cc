#include "storaged/block/rollbacks.h"

namespace dfs::block {

std::set<BlockId> possiblySyncedBlocks(const DiscardedTail& tail) {
  std::set<BlockId> named, updated = tail.undone;
  for (const auto& stray : tail.strays) {
    if (auto block = blockOfPut(stray.body)) updated.insert(*block);
    if (!stray.isIntact) continue;
    auto intent = decodeIntent(stray.body);
    if (intent.kind == Intent::Kind::SYNC &&
        (intent.covered > tail.lastSequence || tail.undone.contains(intent.block)))
      named.insert(intent.block);
  }
  // Whatever has destroyed the end of the last record may have taken SYNC records behind it.
  bool endsBroken = !tail.strays.empty() && !tail.strays.back().isIntact;
  if (endsBroken || tail.mayLackSyncRecords) named.merge(updated);
  return named;
}

}  // namespace dfs::block
