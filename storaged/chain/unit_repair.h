#pragma once
// Puts a block together from the readable 4 KiB units of all its replicas (B6).
//
// A unit is taken from a replica of the same version, or from any replica where its bytes match the
// sum that is expected. The result is installed in a new slot and synced.
//
// Thread: the loop's. Owner: BadBlocks. Invariants:
//   1. One block is in memory at a time.
//   2. Other members answer without the block's turn, so two can repair from each other at once.
// REQUIRES, for each call: the caller has the block's exclusive turn and does not cancel the call.

#include "common/async/waiting.h"
#include "storaged/chain/forward.h"

namespace dfs {

struct Repaired {
  Errno err = Errno::OK;  // AGAIN: an online member did not answer; NO_SPACE, NO_BLOCK, IO: here
  UnitSet left = {};      // no good replica of these was found
  bool lost = false;      // some are left, and no member that was not asked can have them

  bool whole() const { return err == Errno::OK && left.none(); }
};

class UnitRepair {
 public:
  UnitRepair(ViewKeeper& keeper, BlockStore& store, Forward& forward)
      : keeper_(keeper), store_(store), forward_(forward) {}
  KJ_DISALLOW_COPY(UnitRepair);

  Task<Repaired> repair(BlockId block);
  // Of the replica here. It is left as it is if that helps no unit, or would give one up too early.
  Task<Repaired> take(NodeId from, BlockId block, BlockVersion atLeast);
  // Replaces the replica here by that node's, even a damaged one. STALE: it is older, or changes.

 private:
  struct Image;  // by reference: it lives in repair() or take()
  Task<FetchedPiece> pieceOf(NodeId node, BlockId block, uint32_t offset, uint32_t bytes);
  Task<Errno> load(Image& image, NodeId from);
  Task<Repaired> complete(Image& image, NodeId except);
  Task<Errno> completeFrom(Image& image, NodeId node);
  Task<Errno> install(Image& image);

  ViewKeeper& keeper_;
  BlockStore& store_;
  Forward& forward_;
  FifoLock memory_;
};

}  // namespace dfs
