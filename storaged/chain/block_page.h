#pragma once
// Lists a page of a store's blocks without holding up the event loop.
//
// Thread: the loop's. The clock and the store outlive the call. Each block is listed as it was at
// some moment during the call.

#include "common/async/task.h"
#include "storaged/block/block_store.h"

namespace dfs {

struct IdRange {
  BlockId above;
  BlockId upTo{UINT64_MAX};
  bool operator==(const IdRange&) const = default;
};

inline IdRange idsOf(ChainId chain) {
  return {BlockId(chain, 0),
          BlockId(BlockId(chain, 0).value | ((uint64_t{1} << kRangeBits[0]) - 1))};
}

struct ListedBlock {
  StoredBlock state;
  uint64_t digest = 0;
  bool isBad = false;
  // The block is known to fail its checksums. Only ReplicaClient::list() sets this.
};

struct BlockPage {
  std::map<BlockId, ListedBlock> blocks;
  bool atEnd = false;
  // If false, the page has at least one block, but on a slow disk perhaps no more.
};

enum class Digests { WITHOUT, WITH };

Task<BlockPage> readBlockPage(Clock& clock, BlockStore& store, IdRange range, uint32_t blocksMax,
                              Digests digests);

bool isSmallBlock(BlockStore& store, BlockId block);
// Returns whether reading the block takes far less time than a seek.

}  // namespace dfs
