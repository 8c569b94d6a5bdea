#pragma once
// Keeps the blocks of a seeded run changing between replicas and fragments. It changes the root's
// cold rule, and makes chain heads convert random blocks, even blocks that are being written, as a
// delayed request from the leader might. In between it checks the stores with FragmentOracle.
//
// Thread: the simulator's. Owner: a run. The cluster, the journal and the faults outlive it.

#include "common/base/cold_rule.h"
#include "tests/sim/faults.h"

namespace dfs {

void convertAtHead(SimCluster& cluster, BlockId block, ErasureCode code);
// Queues the block's conversion to `code` at the head of its chain, if the chain has a head. Also
// asks the leader for the stripe, without which the conversion does not happen.
// REQUIRES: the cluster has a leader.

class ColdAdmin {
 public:
  ColdAdmin(SimCluster& cluster, Journal& journal, uint64_t seed);
  ~ColdAdmin() noexcept(false);
  KJ_DISALLOW_COPY(ColdAdmin);

  static void unthrottle(SimCluster& cluster);
  // Turns off the throttling of repairs and conversions (H5). Call it before the stores start.

  void start(const Faults& faults);
  void startWithOneRule(uint64_t pauseMsMax);
  // Works like start(), but sets the rule only once. This is for workloads that would be disturbed
  // by the recall of all leases at a rule change.

  void stop();
  // Blocks that are cold stay cold, and no others become cold. REQUIRES: the cluster is healthy.

  void finalCheck();  // Calls stop(), and runs fsck.
  uint64_t encodings() const { return manifests_.size(); }

 private:
  Task<void> changeRules();
  Task<void> agitate(uint64_t pauseMsMax);
  ErasureCode randomCode();
  kj::Promise<Errno> setRule(ColdRule rule);
  kj::Promise<void> pause(uint64_t ms);

  SimCluster& cluster_;
  Journal& journal_;
  const Faults* faults_ = nullptr;  // If it is null, the rule does not change.
  SimRandom random_;
  kj::Own<SimProcess> process_;
  kj::Own<Vfs> vfs_;
  ColdRule rule_;
  std::set<uint64_t> manifests_;  // The ids of all manifests seen so far.
  bool isStopping_ = false;
  kj::Promise<void> running_ = nullptr;
};

}  // namespace dfs
