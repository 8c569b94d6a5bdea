#pragma once
// Turns a block's replicas into fragments (Z4) and back (Z6), at its head.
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

  enum class Losses { ACCEPTED, REFUSED };
  Task<Errno> restore(BlockId block, BlockVersion expected, uint32_t lengthMax, Losses losses);
  // The replicas end at `lengthMax`. NO_BLOCK: they would have lost units, and must not.
  Task<Errno> trim(BlockId block, BlockVersion expected, uint32_t length);
  // As NodeControl.trim. It does nothing if the replicas would take more space than the fragments.

  uint64_t encodedBlocks() const { return encoded_; }
  uint64_t restoredBlocks() const { return restored_; }

 private:
  using Seen = ChainUpdater::Seen;  // by reference: it lives in the caller
  Task<Outcome<kj::Array<kj::byte>>> readReplica(const Seen& seen);
  Task<Errno> distribute(const Seen& seen, Manifest manifest, Bytes data,
                         std::vector<NodeId> targets);
  Task<Errno> unseal(const Seen& seen);

  const ColdParts parts_;
  StripeMonitor& monitor_;
  Admission restoring_;
  std::map<BlockId, uint64_t> obstructed_;
  // Blocks of that epoch for which a member keeps a fragment from updates that the chain has lost.
  uint64_t encoded_ = 0, restored_ = 0;
};

}  // namespace dfs
