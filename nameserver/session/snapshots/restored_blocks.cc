#include "nameserver/session/snapshots/restored_blocks.h"

#include "nameserver/meta/block_references.h"
#include "nameserver/meta/snapshots/snapshot_tree.h"

namespace dfs {

static_assert(std::max(kRowsPerAnswerMax, kRowsPerTrim) <= kInventoryBlocksMax);

Task<void> RestoredBlocks::maskLost(uint64_t snapshot, capnp::List<schema::Row>::Builder rows) {
  auto store = queries_.store();
  Ends ends;
  for (auto row : rows) {
    BlockId block(row.getBlock());
    if (meta::overwriteEpoch(store, block.chain(), snapshot) != 0)
      ends[block] = std::max(ends[block], row.getEnd());
  }
  if (ends.empty()) co_return;
  auto lost = co_await findLost(snapshot, kj::mv(ends));
  for (auto row : rows) {
    BlockId block(row.getBlock());
    if (lost.contains(block)) row.setBlock(BlockId(block.chain(), 0).value);
  }
}

Task<bool> RestoredBlocks::hasLost(uint64_t snapshot, std::vector<meta::IndexedRow> rows) {
  auto store = queries_.store();
  if (store.history().leap == 0) co_return false;
  Ends ends;
  for (auto& [index, row] : rows) {
    if (store.fromBeforeLeap(row.block)) ends[row.block] = std::max(ends[row.block], row.end);
  }
  auto lost = co_await findLost(snapshot, kj::mv(ends));
  co_return !lost.empty();
}

Task<std::set<BlockId>> RestoredBlocks::findLost(uint64_t snapshot, Ends ends) {
  std::map<ChainId, std::vector<BlockId>> byChain;
  for (auto& [block, end] : ends) byChain[block.chain()].push_back(block);
  kj::Vector<kj::Promise<StoredExtents>> calls;
  for (auto& [chain, blocks] : byChain) calls.add(bestExtents(chain, kj::mv(blocks)));
  auto answers = co_await kj::joinPromises(calls.releaseAsArray());
  auto store = queries_.store();
  std::set<BlockId> lost;
  for (auto& extents : answers) {
    for (auto& stored : extents) {
      if (stored.length < ends[stored.block] ||
          (snapshot != 0 && meta::isOverwritten(store, stored.block, stored.epoch, snapshot)))
        lost.insert(stored.block);
    }
  }
  co_return kj::mv(lost);
}

Task<StoredExtents> RestoredBlocks::bestExtents(ChainId chain, std::vector<BlockId> blocks) {
  auto unavailable = []() {
    kj::throwFatalException(KJ_EXCEPTION(OVERLOADED, "a chain is not in service"));
  };
  auto replicas = servingReplicas(cluster_.view(), chain);
  if (replicas.empty()) unavailable();
  StoredExtents best;
  for (auto replica : replicas) {
    auto extents = co_await askExtents(env_, cluster_, replica, blocks);
    if (!extents.ok()) unavailable();
    if (best.empty()) best = *extents;
    for (size_t i = 0; i < best.size(); ++i) {
      best[i].epoch = std::max(best[i].epoch, (*extents)[i].epoch);
      best[i].length = std::max(best[i].length, (*extents)[i].length);
    }
  }
  co_return kj::mv(best);
}

}  // namespace dfs
