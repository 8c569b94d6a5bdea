#pragma once
// Makes one block and its fragments in one stripe agree: recovers a lost manifest (Z9), deletes
// fragments that are no longer needed (Z7), and rebuilds, moves and seals the others (Z8).
//
// Thread: the loop's. Owner: a coroutine of StripeMonitor, for one run(), which it does not cancel.
// Invariant: all calls name the epoch in which the block was seen, so none acts on another head's
// work.

#include "storaged/cold/cold_parts.h"
#include "storaged/cold/holdings.h"

namespace dfs {

using BlockFate = schema::Registry::Fate;
using BlockFates = std::vector<BlockFate>;
using AskFates = kj::Function<kj::Promise<Outcome<BlockFates>>(std::vector<BlockId>)>;
// Asks the leader for the fate of each block. It never throws.

class BlockReconciler {
 public:
  BlockReconciler(const ColdParts& parts, AskFates& askFates, Setbacks& setbacks, BlockId block,
                  ErasureCode code)
      : parts_(parts), askFates_(askFates), setbacks_(setbacks), block_(block), code_(code) {}
  KJ_DISALLOW_COPY(BlockReconciler);

  Task<Findings> run();
  const UnitSet& lost() const { return lost_; }  // The units that run() has found undecodable.

 private:
  Task<Errno> lookAgain();
  Task<Outcome<BlockFate>> askFate();
  Task<Errno> settleAbsent();
  Task<Errno> removeAll();
  Task<Errno> recoverManifest();
  Task<Errno> dropSuperseded();
  Task<bool> isSealedInOtherCode();
  Task<Errno> unsealLeftovers();
  Task<Errno> fillTargets();
  Task<Errno> rebuild();
  Task<Errno> emptySources();
  Findings findings() const;

  // These keep `holdings_`, into which the references point, up to date.
  Task<Errno> copy(Holding& from, Holding& to, bool sealed);
  Task<Errno> put(Holding& to, Manifest manifest, Bytes data, bool sealed);
  Task<Errno> seal(Holding& at, bool sealed);
  Task<Errno> remove(Holding& at);

  std::optional<uint64_t> manifestId() const;
  // Returns the id of the block's manifest, if the block has this code.
  bool isSuperseded(const Holding& one) const;
  Holding& targetOf(const Holding& one);
  FragmentClient::To address(const Holding& one) const { return {one.member.node, seen_.epoch}; }

  const ColdParts parts_;
  AskFates& askFates_;
  Setbacks& setbacks_;
  const BlockId block_;
  const ErasureCode code_;
  ChainUpdater::Seen seen_;
  ChainInfo chain_;  // As of the epoch in `seen_`.
  Holdings holdings_;
  UnitSet lost_;
  bool isBeyondRepair_ = false, mayLackManifest_ = false;
};

}  // namespace dfs
