#pragma once
// What this module asks of the replicated state, and no more, so that a test can stand in for it.
//
// Thread: the loop's. Owner: the cluster. Answers are copies, as in Queries.

#include "nameserver/cluster/pool.h"
#include "nameserver/meta/policy_records.h"
#include "nameserver/meta/queries.h"
#include "nameserver/meta/safety_records.h"
#include "nameserver/raft/replicator.h"

#include <algorithm>

namespace dfs {

using meta::ColdRulesInUse;

class ClusterState {
 public:
  virtual ~ClusterState() noexcept(false) {}
  virtual kj::Maybe<ClusterInfo> cluster() = 0;
  virtual PoolSettings poolSettings() = 0;
  virtual bool knows(const Moment& heard) = 0;  // N6
  virtual Moment moment() = 0;                  // the last that may be told: it is on the disk
  virtual Queries::Leap lastLeap() { return {}; }
  virtual uint64_t viewVersion() = 0;
  virtual View view() = 0;
  virtual void chainWritten(ChainId) {}
  virtual View changedView() { return view(); }  // may lack chains not written since the last call
  virtual Protection agreedProtection() = 0;
  virtual void policyWritten() {}
  virtual const ColdRulesInUse& coldRules() = 0;  // may be outdated until policyWritten()
  virtual std::vector<SessionId> endedSessions() = 0;
  virtual std::vector<SessionId> unfencedSessions() = 0;
  virtual std::vector<std::pair<BlockId, BlockId>> blockRanges(SessionId session) = 0;
  virtual std::vector<InodeId> trims(InodeId above, uint32_t inosMax) = 0;
  virtual std::vector<Queries::ReclaimBlock> reclaims(BlockId above, uint32_t blocksMax) = 0;
  virtual bool isUnnamed(BlockId block) = 0;
  // Handed out once by this cluster, named by nobody and not being reclaimed; not from before a leap.
  virtual bool mayBeOrphan(BlockId block) = 0;  // and in no session's range
  virtual bool isKept(BlockId block) = 0;
  // Named by nobody, and from before a leap: a file that the name server has forgotten may have had it.
};

class QueriesState final : public ClusterState {
 public:
  QueriesState(Queries& queries, Replicator& replicator)
      : queries_(queries), replicator_(replicator) {}

  kj::Maybe<ClusterInfo> cluster() override { return queries_.cluster(); }
  PoolSettings poolSettings() override {
    auto store = queries_.store();
    return {cluster().orDefault({}).replicas, meta::usesClasses(store), meta::policiesInUse(store)};
  }
  bool knows(const Moment& heard) override { return queries_.knows(heard); }
  Moment moment() override {
    auto now = queries_.moment();
    now.index = std::min(now.index, replicator_.durableIndex());
    return now;
  }
  Queries::Leap lastLeap() override { return queries_.lastLeap(); }
  uint64_t viewVersion() override { return queries_.viewVersion(); }
  View view() override { return queries_.view(); }
  void chainWritten(ChainId id) override { written_.insert(id); }
  View changedView() override { return queries_.viewWith(std::exchange(written_, {})); }
  Protection agreedProtection() override {
    auto store = queries_.store();
    return meta::agreedProtection(store);
  }
  void policyWritten() override { coldRules_.reset(); }
  const ColdRulesInUse& coldRules() override {
    auto store = queries_.store();
    if (!coldRules_) coldRules_ = meta::coldRulesInUse(store);
    return *coldRules_;
  }
  std::vector<SessionId> endedSessions() override { return queries_.endedSessions(); }
  std::vector<SessionId> unfencedSessions() override { return queries_.unfencedSessions(); }
  std::vector<std::pair<BlockId, BlockId>> blockRanges(SessionId session) override {
    return queries_.blockRanges(session);
  }
  std::vector<InodeId> trims(InodeId above, uint32_t inosMax) override {
    return queries_.trims(above, inosMax);
  }
  std::vector<Queries::ReclaimBlock> reclaims(BlockId above, uint32_t blocksMax) override {
    return queries_.reclaims(above, blocksMax);
  }
  bool isKept(BlockId block) override {
    return queries_.fromBeforeLeap(block) && !queries_.isNamed(block);
  }
  bool mayBeOrphan(BlockId block) override {
    return queries_.handedOutTo(block) == nullptr && isUnnamed(block);
  }
  bool isUnnamed(BlockId block) override {
    if (!queries_.everAllotted(block) || queries_.isNamed(block)) return false;
    if (queries_.fromBeforeLeap(block)) return false;
    auto freed = queries_.reclaims(BlockId(block.value - 1), 1);
    return freed.empty() || freed[0].block != block;
  }

 private:
  Queries& queries_;
  Replicator& replicator_;
  std::set<ChainId> written_;
  std::optional<ColdRulesInUse> coldRules_;
};

}  // namespace dfs
