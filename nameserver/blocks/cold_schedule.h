#pragma once
// Decides when ColdSelector needs another pass over a chain: after a write to the metadata that may
// change the choice for one of its blocks, when a block becomes old enough, and while conversions
// are due. The more blocks the cluster has, the longer a chain rests between passes. Changes that
// the schedule cannot see, such as units that have stopped being shared, wait for the scan's next
// round.
//
// Thread: the loop's. Owner: ColdSelector; the constructor's arguments outlive it.
// Invariant: it reads nothing until there is a cold rule or a stripe.

#include "nameserver/blocks/block_visitor.h"
#include "nameserver/meta/policy_records.h"

namespace dfs {

class ColdSchedule {
 public:
  ColdSchedule(Clock& clock, Queries& queries, StoreAccess& cluster);
  KJ_DISALLOW_COPY(ColdSchedule);

  struct Findings {
    // The results of one pass.
    uint64_t blocks = 0;
    int64_t nextDueSec = INT64_MAX;  // When the first recent block becomes old enough.
    bool hasDue = false;
    bool hasQueued = false;  // Conversions were queued at the chain's head.
  };

  bool isActive() const { return isActive_; }
  void beforeWrite(meta::Table table, Bytes key, const kj::Maybe<Bytes>& next);
  void request(ScanRequests& requests);
  void begin(ChainId id);
  void finish(ChainId id, Findings findings);

  bool mayHaveQueue(ChainId id) { return chains_[id].last.hasQueued; }
  uint64_t countedAgoMs();  // Returns the value for ColdProgress. It takes a pass over the chains.

 private:
  static constexpr uint64_t kNever = UINT64_MAX;
  struct Chain {
    // Times are bootMs.
    uint64_t changedMs = kNever;   // The first change since a pass last began.
    uint64_t countingMs = kNever;  // The first change before that pass, kept until the pass ends.
    uint64_t finishedMs = 0, recheckMs = kNever;
    bool isUrgent = false;  // The chain does not rest before its next pass.
    Findings last;
  };

  void activate();
  void inodeChanges(meta::Store& store, InodeId ino, Bytes next);
  void rowChanges(meta::Store& store, InodeId ino, uint64_t index, const kj::Maybe<Bytes>& next);
  void nameChanges(meta::Store& store, InodeId ino, InodeId parent);
  bool mayHaveRule(meta::Store& store, InodeId file);
  void markFile(meta::Store& store, InodeId file);
  void markChain(ChainId id);
  void markAll() { allChangedMs_ = std::min(allChangedMs_, clock_.bootMs()); }
  void refresh();  // Applies markAll() and the time of day to each chain.

  Clock& clock_;
  Queries& queries_;
  StoreAccess& cluster_;
  bool isActive_ = false, haveRulesChanged_ = false;
  uint64_t allChangedMs_ = kNever;
  uint64_t restUs_ = 0;
  std::map<ChainId, Chain> chains_;

  std::pair<InodeId, bool> lastAsked_;
  // Caches the last mayHaveRule(). Valid until a name or a rule changes.
};

}  // namespace dfs
