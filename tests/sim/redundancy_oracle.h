#pragma once
// Checks where the blocks of all live files are, against the policies and classes that it is told.
// It reads names, block maps and chain records at the leader and looks into the stores. It uses none
// of the product's policy records, scans or plans.
//
// Thread: the simulator's. Owner: a test or PolicyAdmin; the cluster outlives it. No call lets time pass,
// and those that read the cluster require a leader.

#include "tests/sim/sim_cluster.h"

namespace dfs {

using PolicyMap = std::map<InodeId, StoragePolicy>;  // of the directories that have their own

std::string policyLabel(std::optional<StoragePolicy> policy);  // "ssd x3"

class RedundancyOracle {
 public:
  explicit RedundancyOracle(SimCluster& cluster) : cluster_(cluster) {}

  void policyChanged(InodeId directory, std::optional<StoragePolicy> policy);
  // The change has returned. The blocks that exist now need not meet any policy.
  void classChanged(uint32_t store, StorageClass storageClass) { classes_[store] = storageClass; }
  void excuse(InodeId file) { excusedFiles_.insert(file); }  // none of its blocks needs to, ever
  const PolicyMap& policies() const { return policies_; }

  std::vector<InodeId> files();               // regular ones that have a name
  std::vector<std::string> wrongNewBlocks();  // that do not meet their policy, and have to
  std::vector<std::string> wrongReplicas();
  // Blocks without the replicas of their pool on running stores: in number, on distinct hosts, and of
  // its class as far as hosts have that. Healing takes time, so ask until there are none.

  struct Shortfall {
    std::set<InodeId> misplaced;  // files with a block that does not meet the policy
    std::set<InodeId>
        underReplicated;  // of these, with fewer replicas than one of their directories promises
  };
  Shortfall shortfall();

 private:
  struct LiveFile {
    std::string path;
    std::set<StoragePolicy> policies;  // of its names
  };
  struct LiveBlock {
    InodeId file;
    BlockId block;
    PoolId pool;
    bool isUnderReplicated, meetsPolicy, isMisplaced;
    std::string text;
  };
  Queries& queries() { return cluster_.member(cluster_.leader().value())->queries(); }
  void listFiles(InodeId directory, const std::string& path, StoragePolicy inherited,
                 std::map<InodeId, LiveFile>& into);
  StoragePolicy decisive(const std::set<StoragePolicy>& policies) const;
  std::vector<LiveBlock> liveBlocks();
  uint8_t copies(uint8_t replicas) const {
    return replicas != 0 ? replicas : cluster_.shape().replicas;
  }
  StorageClass classOf(uint32_t store) const;
  size_t hostsWith(StorageClass storageClass) const;

  SimCluster& cluster_;
  PolicyMap policies_;
  std::map<uint32_t, StorageClass> classes_;
  std::set<std::pair<InodeId, BlockId>> oldBlocks_;
  std::set<InodeId> excusedFiles_;
  std::set<InodeId> linkedAcross_;  // at the last change: their policy changes when a name goes
};

}  // namespace dfs
