#pragma once
// The objects that the head's classes in this folder work with. All of them outlive those classes.

#include "storaged/cold/chain_updater.h"

namespace dfs {

struct ColdParts {
  Env& env;
  ViewKeeper& keeper;
  BlockStore& store;
  BadBlocks& bad;
  RepairPace& pace;
  UpdateLocks& fragmentLocks;
  // A block's lock here is held while its fragments change, or it changes between cold and
  // replicated. It is taken before the block's ordinary update lock.
  FragmentClient& client;
  StripeReader& reader;
  ChainUpdater& updater;
};

}  // namespace dfs
