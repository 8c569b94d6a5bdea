#pragma once
// The objects that the classes of this folder work with. All of them outlive those classes.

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

inline void markSynced(const ReplicaParts& parts, ChainId chain) {
  // Notes that this member has all that another member has of the chain. That includes whatever was
  // synced of the updates that this member has rolled back (B14).
  std::vector<BlockId> compared;
  for (const auto& entry : parts.store.rolledBack()) {
    if (entry.first.chain() == chain) compared.push_back(entry.first);
  }
  parts.store.forgetRolledBack(compared);
  parts.keeper.markSynced(chain);
}

inline bool awaitsManifest(const ViewKeeper& keeper, BlockStore& store, BlockId block) {
  // Returns whether fragments may yet turn out to have a newer state of the block than its chain,
  // which has lost manifests (Z9).
  const auto* chain = keeper.view().chain(block.chain());
  auto lostAt = chain == nullptr ? 0 : manifestsLostAt(*chain);
  return lostAt != 0 && store.find(block).orDefault(StoredBlock()).at.epoch < lostAt;
}

}  // namespace dfs
