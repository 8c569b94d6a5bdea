#pragma once
// Counts the files that have lost bytes (B5). If the scan finds a block shorter at the head than
// its block map entry, or a store reports the block lost, the audit asks how much of it each
// serving member can read.
//
// The results are in memory. The audit requests a scan of a chain when the chain's lost blocks
// change, and repeatedly while the chain has damage. A chain that cannot be scanned keeps its last
// result.
//
// Thread: the loop's. Owner: BlockSurveys; the constructor's arguments outlive it.

#include "nameserver/blocks/block_visitor.h"

namespace dfs {

class DamageAudit final : public BlockVisitor {
 public:
  DamageAudit(Env& env, Kv& kv, StripeControl& cluster) : env_(env), kv_(kv), cluster_(cluster) {}
  KJ_DISALLOW_COPY(DamageAudit);

  bool visitsInGracePeriod() const override { return true; }
  void request(ScanRequests& requests) override;
  void begin(ChainId chain) override;
  kj::Promise<void> visit(const ScanPage& page) override { return check(page); }
  void finish(ChainId chain) override;

  size_t damagedFiles() const { return count(&Result::files); }
  bool hasDamagedFiles() const;
  bool hasSeenAllChains() const;  // Returns true if each chain has had a whole pass in this term.
  bool hasFindings() const { return !results_.empty(); }
  bool suspects(const ChainInfo& chain) const;
  // Returns false only if a pass with the chain's present members has found nothing lost, and no
  // store reports a loss.
  void amendHealth(std::vector<HealthSentence>& all, bool hasMirrors = false);
  // Adds FILES_DAMAGED and the notices HISTORY_DAMAGED and FILES_UNCHECKED. Removes BLOCKS_LOST if
  // no file needs the lost bytes.

 private:
  using Blocks = std::set<BlockId>;
  struct Losses {
    Blocks blocks;
    uint64_t unlistedBlocks = 0;  // Any block of the chain may be one of these.
    uint64_t coldBlocks = 0;      // The scan tells which blocks these are.
    bool operator==(const Losses&) const = default;
  };
  struct Result {
    Losses reported;                   // What the stores reported when the pass began.
    std::set<InodeId> files, history;  // At most kDamagedPerChainMax each.
  };
  struct Suspect {
    BlockUse use;
    uint32_t intact = 0;  // In bytes, in the best replica so far.
  };

  std::set<ChainId> readReports();
  // Returns the chains whose results are outdated by the stores' reports.
  void readStripeReports();
  Task<void> check(const ScanPage& page);
  Task<void> ask(NodeId node, std::vector<Suspect>& suspects);
  // Removes the suspects that are intact on that store, and throws if the store does not answer.
  // check() owns `suspects`.
  size_t count(std::set<InodeId> Result::*which) const;

  Env& env_;
  Kv& kv_;
  StripeControl& cluster_;
  std::map<ChainId, Losses> reported_;  // As of the last readReports().
  std::map<ChainId, Result> partial_;   // The results of passes in progress.
  std::map<ChainId, Result> results_;   // Only the results that are not empty.
  std::map<ChainId, uint64_t> began_, checked_;
  // Each chain's epoch at the start of its current pass, and of its last finished pass.
};

}  // namespace dfs
