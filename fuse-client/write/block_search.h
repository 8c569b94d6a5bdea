#pragma once
// Searches for a chain that takes one new block. It skips chains that are full (R6) or have gone
// down, and under the class `auto` continues in the other class (J3).
//
// Thread: the loop's. Owner: a coroutine's frame; it outlives its promises.

#include "fuse-client/meta/block_id_cache.h"

namespace dfs {

class BlockSearch {
 public:
  using Place = Outcome<BlockIdSupply::Fresh>;

  BlockSearch(Session& session, BlockIdCache& blockIds, BlockIdSupply::Kind kind,
              bool joinsRun = false, kj::Maybe<ChainId> full = nullptr);
  // With `joinsRun`, the id comes from BlockIdSupply::nextForSmallFile(). `full` is a chain that
  // has already refused the block.
  KJ_DISALLOW_COPY(BlockSearch);

  kj::Promise<Place> next();
  bool goesOn(Place& place, Errno err);
  // Returns whether to try next() again. `err` is the result of next(), or of writing to `place`.
  // If this returns false, `err` is the final result.

 private:
  Session& session_;
  BlockIdCache& blockIds_;
  BlockIdSupply::Kind kind_;
  const bool joinsRun_;
  kj::Maybe<ChainId> full_;  // The last chain that was full.
  ChainId down_;             // The last chain that was down.
  uint32_t refusals_;
  bool hasSpilled_ = false;
  bool pauses_ = false;
};

}  // namespace dfs
