#pragma once
// Counts the files that have lost bytes (B5). Where the scan finds a block shorter at the head than
// its row, or a store reports it lost, the audit asks what each serving member can read of it.
//
// Its results are in memory. It has a chain scanned when its lost blocks change, and repeatedly while it has
// damage. A chain that cannot be scanned keeps its last result.
//
// Thread: the loop's. Owner: BlockSurveys; what it is given outlives it.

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
  bool hasSeenAllChains() const;  // each has had a whole pass in this term
  bool hasFindings() const { return !results_.empty(); }
  bool suspects(const ChainInfo& chain) const;
  // False: a pass with its present members has found nothing lost, and no store reports a loss.
  void amendHealth(std::vector<HealthSentence>& all, bool hasMirrors = false);
  // Adds FILES_DAMAGED and the notices HISTORY_DAMAGED and FILES_UNCHECKED. Removes BLOCKS_LOST if
  // no file needs the lost bytes.

 private:
  using Blocks = std::set<BlockId>;
  struct Losses {
    Blocks blocks;
    uint64_t unlistedBlocks = 0;  // any block of the chain may be one of them
    uint64_t coldBlocks = 0;      // the scan tells which
    bool operator==(const Losses&) const = default;
  };
  struct Result {
    Losses reported;                   // by the stores, when the pass began
    std::set<InodeId> files, history;  // at most kDamagedPerChainMax each
  };
  struct Suspect {
    BlockUse use;
    uint32_t intact = 0;  // bytes, in the best replica so far
  };

  std::set<ChainId> readReports();  // returns the chains whose results they outdate
  void readStripeReports();
  Task<void> check(const ScanPage& page);
  Task<void> ask(NodeId node, std::vector<Suspect>& suspects);
  // Removes those that are intact there; throws without an answer. check() owns the references.
  size_t count(std::set<InodeId> Result::*which) const;

  Env& env_;
  Kv& kv_;
  StripeControl& cluster_;
  std::map<ChainId, Losses> reported_;  // at the last readReports()
  std::map<ChainId, Result> partial_;   // of passes that are under way
  std::map<ChainId, Result> results_;   // only those that are not empty
  std::map<ChainId, uint64_t> began_,
      checked_;  // the epoch at the start of the current and last pass
};

}  // namespace dfs
