#pragma once
// The search for a chain that takes one new block. It passes over chains that are full (R6) or have
// gone down, and under class auto goes on in the other class (J3).
//
// Thread: the loop's. Owner: a coroutine's frame; it outlives its promises.

#include "fuse-client/meta/block_id_cache.h"

namespace dfs {

class BlockSearch {
 public:
  using Place = Outcome<BlockIdSupply::Fresh>;

  BlockSearch(Session& session, BlockIdCache& blockIds, BlockIdSupply::Kind kind,
              bool joinsRun = false, kj::Maybe<ChainId> full = nullptr);
  // joinsRun: as by BlockIdSupply::nextForSmallFile(). full: a chain that has refused it already.
  KJ_DISALLOW_COPY(BlockSearch);

  kj::Promise<Place> next();
  bool goesOn(Place& place, Errno err);
  // err: of next(), or of writing there. False: that is the result.

 private:
  Session& session_;
  BlockIdCache& blockIds_;
  BlockIdSupply::Kind kind_;
  const bool joinsRun_;
  kj::Maybe<ChainId> full_;  // the last
  ChainId down_;             // likewise
  uint32_t refusals_;
  bool hasSpilled_ = false;
  bool pauses_ = false;
};

}  // namespace dfs
