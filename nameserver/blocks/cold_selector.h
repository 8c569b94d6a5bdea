#pragma once
// Tells the chains' heads which blocks to convert (Z3), and counts for each policy how much data is
// cold and how much waits for conversion.
//
// A block counts once for each policy under which a live file has it, and once in the total.
// Directory 0 stands for the default policy. A chain that cannot be scanned keeps its last result.
//
// Thread: the loop's. Owner: BlockSurveys, for one term; it outlives the BlockScanner.
// Invariant: nothing is persisted. An outdated choice never loses data, and affects redundancy only
// until the next pass.

#include "common/async/work_budget.h"
#include "nameserver/blocks/cold_choice.h"
#include "nameserver/blocks/cold_schedule.h"

namespace dfs {

class ColdSelector final : public BlockVisitor {
 public:
  struct Leases {
    kj::Function<bool(InodeId file)> isHeld;
    kj::Function<void(InodeId file)> askBack;  // Recalls the file's lease, but evicts nobody.
  };
  ColdSelector(Env& env, Queries& queries, StripeControl& cluster, Leases leases);
  KJ_DISALLOW_COPY(ColdSelector);

  void beforeWrite(meta::Table table, Bytes key, const kj::Maybe<Bytes>& next) {
    schedule_.beforeWrite(table, key, next);
  }
  void request(ScanRequests& requests) override;
  void begin(ChainId chain) override;
  kj::Promise<void> visit(const ScanPage& page) override;
  void finish(ChainId chain) override;

  struct Figures {
    ColdCounts counts;
    std::map<std::string, int> obstacles;  // With the number of chains that each holds up.
  };
  const std::map<InodeId, Figures>& byPolicy() const { return byPolicy_; }
  // Has only the policies with nonzero counts.
  uint64_t countedAgoMs() { return schedule_.countedAgoMs(); }
  // One result can be passed to progressOf() for many policies.
  ColdProgress progressOf(InodeId directory, uint64_t countedAgoMs) const;
  ColdProgress total();

 private:
  struct Tally {
    std::map<InodeId, ColdCounts> byPolicy;
    ColdCounts total;
    std::set<ErasureCode> codes;  // The codes that need a stripe.
    Errno failure = Errno::OK;    // As the head reports it.
    std::string obstacle;
  };
  struct Candidate {
    StoredExtent stored;
    ColdDemand demand = {};
    ColdChoice choice = {};
    bool isAdmitted = false;

    BlockConversion conversion() const {
      return {stored.block.chain(), stored.code, choice.convertTo.value_or(ErasureCode()),
              stored.length};
    }
  };
  struct Pass {
    BlockId askedUpTo;
    BlockUse last = {};         // The last use seen, since a range may be shown again.
    Candidate unfinished = {};  // A block whose uses may continue on the next page.
    Tally tally = {};
    ColdSchedule::Findings findings = {};
  };
  struct Walks;

  // select() owns the reference arguments of these.
  Task<void> select(const ScanPage& page, Pass& pass);
  Task<std::vector<Candidate>> gather(const ScanPage& page, Pass& pass);
  Task<ColdDemand> demandOf(InodeId file, Walks& walks);
  Task<void> askHead(ChainId chain, std::vector<Candidate>& candidates, Pass& pass);

  ColdFacts factsOf(ChainId id);
  bool admit(std::vector<Candidate>& candidates, Tally& tally);
  // Returns true if it has admitted any more candidates.
  BlockTail tailOf(const StoredExtent& stored);
  void askBackIfQuiet(InodeId file, int64_t nowSec);
  static void count(const Candidate& block, uint8_t replicas, Pass& pass);
  void explain(ChainId chain, Tally& tally);  // Sets the tally's obstacle.
  void account(const Tally& tally, int sign);

  Env& env_;
  Queries& queries_;
  StripeControl& cluster_;
  Leases leases_;
  WorkBudget slices_;
  ColdSchedule schedule_;
  std::map<ChainId, Pass> passes_;
  std::map<ChainId, Tally> finished_;
  std::map<InodeId, Figures> byPolicy_;
  Figures total_;
  std::map<ErasureCode, std::string> obstacles_;  // Cached until the next request().
};

}  // namespace dfs
