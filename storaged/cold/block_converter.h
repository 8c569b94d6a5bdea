#pragma once
// Turns a block's replicas or fragments into those of a code (Z4), and back into replicas (Z6), at its head.
//
// Thread: the loop's. Owner: ColdData. Calls are not cancelled.
// Errors: as in ChainUpdater; NO_SPACE; AGAIN, a member of the chain or the stripe is missing.

#include "storaged/cold/stripe_monitor.h"

namespace dfs {

class BlockConverter {
 public:
  BlockConverter(const ColdParts& parts, StripeMonitor& monitor);
  KJ_DISALLOW_COPY(BlockConverter);

  Task<bool> isSuitable(BlockId block);  // for encoding (Z3)
  std::vector<NodeId> targetsOf(StripeId id);  // none unless chain and stripe are complete
  Task<Errno> encode(BlockId block, BlockVersion expected, ErasureCode code);

  void checkSoon(StripeId id) { monitor_.stateOf(id).requestPass(); }

  enum class Losses { ACCEPTED, REFUSED };
  Task<Errno> restore(BlockId block, BlockVersion expected, uint32_t lengthMax, Losses losses,
                      SpaceClaim claim = SpaceClaim::URGENT);
  // The replicas end at `lengthMax`. NO_BLOCK: they would have lost units, and must not.
  Task<Errno> trim(BlockId block, BlockVersion expected, uint32_t length);
  // As NodeControl.trim. It does nothing if the replicas would take more space than the fragments.

  uint64_t encodedBlocks() const { return encoded_; }
  uint64_t restoredBlocks() const { return restored_; }

 private:
  using Seen = ChainUpdater::Seen;  // by reference: it lives in the caller
  Task<Outcome<kj::Array<kj::byte>>> readReplica(const Seen& seen);
  Task<Outcome<kj::Array<kj::byte>>> readContents(const Seen& seen, Manifest& next);
  // Also sets its `filled` and `allocated`.
  Task<Errno> distribute(const Seen& seen, Manifest manifest, Bytes data,
                         std::vector<NodeId> targets);
  Task<Errno> unseal(const Seen& seen);
  Task<Errno> unsealIn(const Seen& seen, ErasureCode code);

  const ColdParts parts_;
  StripeMonitor& monitor_;
  Admission restoring_;
  std::map<BlockId, uint64_t> obstructed_;
  // Blocks of that epoch for which a member keeps a fragment from updates that the chain has lost.
  std::set<NodeId> full_;  // they have refused the last fragment that they were sent
  uint64_t encoded_ = 0, restored_ = 0;
};

}  // namespace dfs
