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

  StripeState& stateOf(StripeId id) { return stripes_[id].state; }  // stays valid
  StripeReports reports();
  std::optional<uint32_t> lostFrom(const Manifest& manifest);  // as in StripeState

  void suspect(BlockId block);
  Task<Errno> reconcile(BlockId block);  // as StoreAdmin.reconcile; it is not cancelled

  using Freed = std::map<BlockId, std::optional<Manifest>>;
  kj::Promise<void> release(const Freed& freed);
  // The leader has freed these, and they are erased here. Resolves when their fragments are, or
  // after a short while.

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
  Admission pacedTurns_;  // taken first, so that few have passed the pace when its time is up
  Signal due_;
  BackgroundTasks tasks_{"work on a stripe was interrupted"};
};

}  // namespace dfs
