#pragma once
// At a chain's head, turns a block's replicas or fragments into the fragments of a given code (Z4),
// and fragments back into replicas (Z6).
//
// Thread: the loop's. Owner: ColdData. Calls are not cancelled.
// Errors: those of ChainUpdater; NO_SPACE; AGAIN if a member of the chain or the stripe is missing.

#include "storaged/cold/stripe_monitor.h"

namespace dfs {

class BlockConverter {
 public:
  BlockConverter(const ColdParts& parts, StripeMonitor& monitor);
  KJ_DISALLOW_COPY(BlockConverter);

  Task<bool> isSuitable(BlockId block);  // Returns whether the block is suitable for encoding (Z3).
  std::vector<NodeId> targetsOf(StripeId id);
  // Returns the target store of each position, or nothing unless the chain and the stripe are
  // complete.
  Task<Errno> encode(BlockId block, BlockVersion expected, ErasureCode code);

  void checkSoon(StripeId id) { monitor_.stateOf(id).requestPass(); }

  enum class Losses { ACCEPTED, REFUSED };
  Task<Errno> restore(BlockId block, BlockVersion expected, uint32_t lengthMax, Losses losses,
                      SpaceClaim claim = SpaceClaim::URGENT);
  // Turns the block back into replicas, which end at `lengthMax`. Fails with NO_BLOCK if they would
  // have lost units and that is not acceptable.
  Task<Errno> trim(BlockId block, BlockVersion expected, uint32_t length);
  // Implements NodeControl.trim. It does nothing if the replicas would take more space than the
  // fragments.

  uint64_t encodedBlocks() const { return encoded_; }
  uint64_t restoredBlocks() const { return restored_; }

 private:
  using Seen = ChainUpdater::Seen;  // Passed by reference, and lives in the caller.
  Task<Outcome<kj::Array<kj::byte>>> readReplica(const Seen& seen);
  Task<Outcome<kj::Array<kj::byte>>> readContents(const Seen& seen, Manifest& next);
  // Also sets `filled` and `allocated` in `next`.
  Task<Errno> distribute(const Seen& seen, Manifest manifest, Bytes data,
                         std::vector<NodeId> targets);
  Task<Errno> unseal(const Seen& seen);
  Task<Errno> unsealIn(const Seen& seen, ErasureCode code);

  const ColdParts parts_;
  StripeMonitor& monitor_;
  Admission restoring_;
  std::map<BlockId, uint64_t> obstructed_;
  // The blocks that cannot be encoded because a member keeps a fragment from updates that the chain
  // has lost. Each entry holds only while the block has the given epoch.
  std::set<NodeId> full_;
  // The stores that had no space for the last fragment that they were sent.
  uint64_t encoded_ = 0, restored_ = 0;
};

}  // namespace dfs
