#pragma once
// Decides when the blocks of this head's stripes are reconciled (Z7): all of a stripe in a pass, or
// single ones on suspicion. A pass compares listings of the ranges that have changed, and takes up
// only the blocks that need work.
//
// Thread: the loop's. Owner: ColdData. Invariants:
//   1. A stripe has at most one pass at a time, which ends when its members change.
//   2. A few blocks or pages are in memory at once, and the stripes take turns.

#include "storaged/chain/admission.h"
#include "storaged/cold/block_reconciler.h"
#include "storaged/cold/changed_ranges.h"
#include "storaged/cold/stripe_state.h"

namespace dfs {

class StripeMonitor {
 public:
  StripeMonitor(const ColdParts& parts, AskFates askFates);
  KJ_DISALLOW_COPY(StripeMonitor);

  StripeState& stateOf(StripeId id) { return stripes_[id].state; }  // The reference stays valid.
  StripeReports reports();
  std::optional<uint32_t> lostFrom(const Manifest& manifest);  // See StripeState::lostFrom().

  void suspect(BlockId block);
  Task<Errno> reconcile(BlockId block);
  // Implements StoreAdmin.reconcile. The call is not cancelled.

  using Freed = std::map<BlockId, std::optional<Manifest>>;
  kj::Promise<void> release(const Freed& freed);
  // Deletes the fragments of blocks that the leader has freed, and that are already erased on this
  // store. Resolves when the fragments are deleted, or after a short while.

 private:
  struct Entry {
    StripeState state;
    bool isPassing = false, isChecking = false;
  };
  struct Pass;

  void viewChanged();
  Task<void> schedule();
  Task<void> pass(StripeId id);
  Task<void> compareRange(Pass& pass, ChangedRanges& ranges);
  Task<void> comparePage(Pass& pass, ChangedRanges& ranges);
  Task<void> dropFreed(const BlockPage& page, StripeListing& listing);
  Task<void> checkSuspects(StripeId id);
  Task<Findings> reconcileIn(StripeId id, BlockId block, Setbacks& setbacks);
  void note(StripeId id, Findings found, const Setbacks& setbacks);
  Task<Errno> removeFreed(NodeId node, std::vector<FragmentRef> refs);
  std::vector<StripeId> activeIn(ChainId chain) const;
  uint64_t now() { return parts_.env.clock.bootMs(); }

  const ColdParts parts_;
  AskFates askFates_;
  std::map<StripeId, Entry> stripes_;
  Admission turns_;
  Admission pacedTurns_;
  // Taken before asking RepairPace, so that few blocks are under way when the repairs' share of the
  // time ends.
  Signal due_;
  BackgroundTasks tasks_{"work on a stripe was interrupted"};
};

}  // namespace dfs
