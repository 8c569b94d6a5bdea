#pragma once
// The one scan that compares the metadata with the stores (R10). It makes passes over one chain at
// a time, page by page within a ScanBudget, and shows each page to its visitors.
//
// A chain is scanned when this server begins to lead, after a change of its members, when a visitor
// asks, and once in each round. A round begins every ten minutes; if the budget does not suffice,
// the chains simply take turns. Nothing is persisted.
//
// Thread: the loop's. Owner: BlockScan; the constructor's arguments outlive it. Invariants:
//   1. A pass shows every use of a block that lasts throughout the pass. After a failure the pass
//      resumes where it was.
//   2. The chains that visitors ask for share the time with all others, so neither kind starves.
//   3. Time decides only when a page is read and how long it is.

#include "common/async/waiting.h"
#include "common/async/work_budget.h"
#include "nameserver/blocks/page_reader.h"
#include "nameserver/blocks/scan_budget.h"

namespace dfs {

class BlockScanner {
 public:
  BlockScanner(Env& env, Kv& kv, StoreAccess& cluster, std::vector<BlockVisitor*> visitors);
  KJ_DISALLOW_COPY(BlockScanner);

  kj::Promise<void> catchUp();
  // Resolves when the chains that have changed are scanned, or after half a second.

  struct Counters {
    uint64_t passes = 0, uses = 0, workMs = 0;  // Totals for this term.
  };
  Counters counters() const { return {passes_, uses_, budget_.workMs()}; }

 private:
  struct Pass {
    // The state when the pass began.
    uint64_t epoch = 0;  // Zero if there was no such pass.
    uint64_t round = 0;  // Zero if the pass began in the grace period.
    uint64_t rescans = 0, beganMs = 0;
  };
  struct Chain {
    Pass finished, current;

    std::optional<BlockUse> cursor;
    // The position of the current pass. Unset if no pass is in progress.
  };
  struct Due {
    std::vector<ChainId> requested, others;  // Each is in order of chain id.
    bool hasChanges = false;
  };

  Task<void> run();
  Due findDue();
  Task<void> takeTurn(std::vector<ChainId> chains, ChainId* next);
  // `next` points to a member of this object.
  Task<bool> step(ChainId id);  // Returns true if the pass can continue.
  Task<void> scanPage(ChainId id, std::vector<ChainReplica> replicas, uint32_t usesMax);
  uint64_t now() { return env_.clock.bootMs(); }

  Env& env_;
  StoreAccess& cluster_;
  const std::vector<BlockVisitor*> visitors_;
  PageReader reader_;
  ScanBudget budget_;
  WorkBudget slices_;
  std::map<ChainId, Chain> chains_;
  std::map<NodeId, uint32_t> pageSizes_;  // The page size that each store answers quickly.
  ChainId nextRequested_, nextOther_;
  uint64_t round_ = 1, roundBeganMs_, rescans_ = 0;
  uint64_t passes_ = 0, uses_ = 0;
  Signal wanted_, turnsEnded_;
  kj::Promise<void> running_;
};

}  // namespace dfs
