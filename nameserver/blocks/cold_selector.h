#pragma once
// Tells the heads which blocks to convert (Z3), and counts for each policy what is cold and what waits.
//
// A block counts once for each policy under which a live file has it, and once in the total.
// Directory 0 stands for the default policy. A chain that cannot be scanned keeps its last result.
//
// Thread: the loop's. Owner: BlockSurveys, for one term; it outlives the BlockScanner.
// Invariant: nothing is stored. No byte depends on a choice being recent, and redundancy only until the next pass.

#include "common/async/work_budget.h"
#include "nameserver/blocks/cold_choice.h"
#include "nameserver/blocks/cold_schedule.h"

namespace dfs {

class ColdSelector final : public BlockVisitor {
 public:
  struct Leases {
    kj::Function<bool(InodeId file)> isHeld;
    kj::Function<void(InodeId file)> askBack;  // evicts nobody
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
    std::map<std::string, int> obstacles;  // with the number of chains that each holds up
  };
  const std::map<InodeId, Figures>& byPolicy() const { return byPolicy_; }  // those that have any
  uint64_t countedAgoMs() { return schedule_.countedAgoMs(); }  // one result serves many policies
  ColdProgress progressOf(InodeId directory, uint64_t countedAgoMs) const;
  ColdProgress total();

 private:
  struct Tally {
    std::map<InodeId, ColdCounts> byPolicy;
    ColdCounts total;
    std::set<ErasureCode> codes;  // that need a stripe
    Errno failure = Errno::OK;    // as the head reports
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
    BlockUse last = {};         // a range may be shown again
    Candidate unfinished = {};  // its uses may go on in the next page
    Tally tally = {};
    ColdSchedule::Findings findings = {};
  };
  struct Walks;

  // select() owns what these refer to.
  Task<void> select(const ScanPage& page, Pass& pass);
  Task<std::vector<Candidate>> gather(const ScanPage& page, Pass& pass);
  Task<ColdDemand> demandOf(InodeId file, Walks& walks);
  Task<void> askHead(ChainId chain, std::vector<Candidate>& candidates, Pass& pass);

  ColdFacts factsOf(ChainId id);
  bool admit(std::vector<Candidate>& candidates, Tally& tally);  // true: some more are admitted
  BlockTail tailOf(const StoredExtent& stored);
  void askBackIfQuiet(InodeId file, int64_t nowSec);
  static void count(const Candidate& block, uint8_t replicas, Pass& pass);
  void explain(ChainId chain, Tally& tally);  // sets its obstacle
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
  std::map<ErasureCode, std::string> obstacles_;  // until the next request()
};

}  // namespace dfs
