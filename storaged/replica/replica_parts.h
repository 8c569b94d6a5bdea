#pragma once
// What the classes of this folder work with. All of it outlives them.

#include "storaged/chain/bad_blocks.h"
#include "storaged/chain/update_locks.h"
#include "storaged/chain/view_keeper.h"
#include "storaged/replica/replica_client.h"

namespace dfs {

struct ReplicaParts {
  Env& env;
  ViewKeeper& keeper;
  BlockStore& store;
  UpdateLocks& locks;
  BadBlocks& bad;
  ReplicaClient& client;
};

inline bool awaitsManifest(const ViewKeeper& keeper, BlockStore& store, BlockId block) {
  // Fragments may yet turn out to have a newer state of it than its chain (Z9).
  const auto* chain = keeper.view().chain(block.chain());
  auto lostAt = chain == nullptr ? 0 : manifestsLostAt(*chain);
  return lostAt != 0 && store.find(block).orDefault(StoredBlock()).at.epoch < lostAt;
}

}  // namespace dfs
