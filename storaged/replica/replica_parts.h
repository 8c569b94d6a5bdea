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

}  // namespace dfs
