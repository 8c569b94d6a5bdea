#pragma once
// Ids for new blocks: a supply for each policy, and one more for its small files (J3, J4).
//
// Thread: the loop's. Owner: Client. Supplies last as long as it does.

#include "fuse-client/meta/block_id_supply.h"
#include "fuse-client/meta/mutations.h"

#include <list>
#include <map>

namespace dfs {

class BlockIdCache {
 public:
  BlockIdCache(Session& session, Mutations& mutations, kj::TaskSet& tasks)
      : session_(session), mutations_(mutations), tasks_(tasks) {}
  KJ_DISALLOW_COPY(BlockIdCache);

  BlockIdSupply& supply(BlockIdSupply::Kind kind);
  void discard(std::vector<BlockId> blocks);
  // Written, and never to be published: the name server deletes those that no row names. Else they would take room until the session
  // ends (R3).
  uint64_t blocksDiscarding(StoragePolicy policy = {}) const;
  // Not acknowledged yet, on stores that the policy may use.

 private:
  Session& session_;
  Mutations& mutations_;
  kj::TaskSet& tasks_;
  std::map<BlockIdSupply::Kind, BlockIdSupply> supplies_;
  std::list<std::vector<BlockId>> discarding_;
};

}  // namespace dfs
