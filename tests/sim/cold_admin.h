#pragma once
// Keeps the blocks of a seeded run changing between replicas and fragments. It changes the root's cold
// rule, and has heads convert random blocks, also those that are being written, as a late request of
// the leader might. In between it consults the FragmentOracle.
//
// Thread: the simulator's. Owner: a run; what it is given outlives it.

#include "common/base/cold_rule.h"
#include "tests/sim/faults.h"

namespace dfs {

void convertAtHead(SimCluster& cluster, BlockId block, ErasureCode code);
// If it has one, and its chain has the stripe; otherwise that is asked for. REQUIRES: a leader.

class ColdAdmin {
 public:
  ColdAdmin(SimCluster& cluster, Journal& journal, uint64_t seed);
  ~ColdAdmin() noexcept(false);
  KJ_DISALLOW_COPY(ColdAdmin);

  static void unthrottle(SimCluster& cluster);  // before its stores start (H5)
  void start(const Faults& faults);
  void startWithOneRule(
      uint64_t pauseMsMax);  // for workloads that a recall of all leases would upset
  void stop();  // on a healthy cluster; what is cold then stays so, and nothing else becomes cold
  void finalCheck();  // stops it, and runs fsck
  uint64_t encodings() const { return manifests_.size(); }

 private:
  Task<void> changeRules();
  Task<void> agitate(uint64_t pauseMsMax);
  ErasureCode randomCode();
  kj::Promise<Errno> setRule(ColdRule rule);
  kj::Promise<void> pause(uint64_t ms);

  SimCluster& cluster_;
  Journal& journal_;
  const Faults* faults_ = nullptr;  // null: the rule does not change
  SimRandom random_;
  kj::Own<SimProcess> process_;
  kj::Own<Vfs> vfs_;
  ColdRule rule_;
  std::set<uint64_t> manifests_;  // that it has seen
  bool isStopping_ = false;
  kj::Promise<void> running_ = nullptr;
};

}  // namespace dfs
