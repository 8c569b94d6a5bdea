#pragma once
// What a head knows of one of its stripes, and what it may report of that. Nothing is stored.
//
// Thread: the loop's. Owner: StripeMonitor. Invariants:
//   1. The report rests only on a pass that began after the last change of members.
//   2. A position that the head has reported clean does not count as stale here for the rest of the
//      epoch, because the leader may act on that report at any time.

#include "storaged/cold/holdings.h"

namespace dfs {

class StripeState {
 public:
  static constexpr uint64_t kPassPeriodMs = 3'600'000;
  static constexpr size_t kSuspectsMax = 4096;  // More suspects than this cause a pass.

  void see(const View& view, const ChainInfo& chain);
  // Call this for each view in which this store is the head.
  void retire();  // Call this for any other view.
  bool isActive() const { return setting_.has_value(); }
  uint64_t generation() const { return generation_; }  // Rises with each change of members.

  bool isPassDue(uint64_t nowMs) const { return isActive() && nowMs >= passDueMs_; }
  void requestPass() { passDueMs_ = 0; }
  void beginPass(uint64_t nowMs);
  void endPass(uint64_t nowMs, uint64_t tookMs, uint64_t coldBlocks);
  // REQUIRES: the pass began in this generation.
  void note(const Findings& found, uint64_t nowMs);  // May be called in a pass or outside of one.
  void noteLost(BlockId block, const UnitSet& units);
  void noteColdBlocks(int change);

  void suspect(BlockId block);
  std::optional<BlockId> takeSuspect();
  // The returned block counts as unchecked until the next call.
  bool hasSuspects() const { return !suspects_.empty(); }
  bool hasLeftovers() const { return found_.hasLeftovers; }
  std::optional<uint32_t> lostFrom(BlockId block) const;
  // Returns the offset of the block's first lost unit, if it has any.

  bool mustUnseal(const StripeMember& member) const {
    return !member.isStale || reportedClean_[member.position];
  }
  void noteBlocker(NodeId node, uint64_t epoch);
  StripeReport report(ErasureCode code);

 private:
  struct Setting {
    ChainInfo chain;                    // Without its epoch, which backups raise too.
    std::map<NodeId, uint64_t> starts;  // Each member's incarnation, or 0 if it is offline.
    uint32_t leap = 0;                  // The recovery generation (N6).
    bool operator==(const Setting&) const = default;
  };
  std::optional<Setting> setting_;
  uint64_t generation_ = 0, epoch_ = 0;
  Positions reportedClean_;
  uint64_t passDueMs_ = 0, retryMs_ = 0;
  Findings found_;                   // Collected since the last pass began.
  std::optional<Findings> checked_;  // Collected since the beginning of the last completed pass.
  int64_t coldBlocks_ = 0;  // An estimate, by which the head notices that the stripe is empty.
  std::set<BlockId> suspects_;
  bool isCheckingSuspect_ = false;
  std::map<BlockId, uint32_t> lost_;
  std::set<NodeId> blockers_;
};

}  // namespace dfs
