#pragma once
// What the head's classes in this folder work with. All of it outlives them.

#include "storaged/cold/chain_updater.h"

namespace dfs {

struct ColdParts {
  Env& env;
  ViewKeeper& keeper;
  BlockStore& store;
  BadBlocks& bad;
  RepairPace& pace;
  UpdateLocks& fragmentLocks;
  // Held by whoever changes a block's fragments, or whether it is cold. Taken before its own lock.
  FragmentClient& client;
  StripeReader& reader;
  ChainUpdater& updater;
};

}  // namespace dfs
