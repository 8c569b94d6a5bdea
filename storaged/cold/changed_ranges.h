#pragma once
// Finds the ranges of ids that a pass over a stripe has to list, and has the members remember the
// ranges that were found correct (Z7).
//
// Thread: the loop's. Owner: a pass, for one window of ids. It calls find(), then noteBlock() for
// all blocks in changed(), then confirm().
// Invariant: a range is skipped only if the listing would have shown the same findings, and no
// work.

#include "storaged/cold/cold_parts.h"
#include "storaged/cold/holdings.h"

namespace dfs {

class ChangedRanges {
 public:
  ChangedRanges(const ColdParts& parts, StripeId id, IdRange left, Setbacks& setbacks)
      : parts_(parts), id_(id), window_(left), setbacks_(setbacks) {}
  KJ_DISALLOW_COPY(ChangedRanges);

  Task<void> find();  // REQUIRES: this store is the head, and the chain has the stripe.
  BlockId upTo() const { return window_.upTo; }
  const std::vector<IdRange>& changed() const { return changed_; }
  const Findings& skipped() const { return skipped_; }
  // The findings about all ranges that are not in changed().
  uint64_t skippedColdBlocks() const { return skippedColdBlocks_; }

  void noteBlock(BlockId block, const Holdings& holdings, std::optional<uint64_t> manifest);
  Task<void> confirm();

 private:
  struct Listed {
    uint32_t coldBlocks = 0;
    std::set<std::pair<NodeId, uint8_t>> wrong = {};
    // The members, with their positions, that had too many or too few fragments.
  };

  uint64_t chainStateOf(BlockId first) const;
  // Returns 0 if the state of the range is not certain.
  bool skip(BlockId first);
  FragmentRef refOf(const Holding& one) const {
    return {window_.above, id_.code, one.member.position};
  }

  const ColdParts parts_;
  const StripeId id_;
  IdRange window_;
  Setbacks& setbacks_;
  uint64_t epoch_ = 0;
  RangeDigests own_;
  Holdings members_;  // These holdings have no fragments.
  std::vector<FragmentRanges> summaries_;
  // One for each member. Empty if some store has no digests.
  std::map<BlockId, Listed> listed_;
  std::vector<IdRange> changed_;
  Findings skipped_;
  uint64_t skippedColdBlocks_ = 0;
};

}  // namespace dfs
