#pragma once
// Checks the placement of the blocks of all live files against the policies and classes that the
// test reports to it. It reads names, block maps and chain records at the leader, and inspects the
// stores. It uses none of the product's policy records, scans or plans.
//
// Thread: the simulator's. Owner: a test or PolicyAdmin; the cluster outlives it. No call lets time
// pass, and those that read the cluster require a leader.

#include "tests/sim/sim_cluster.h"

namespace dfs {

using PolicyMap = std::map<InodeId, StoragePolicy>;
// Has only the directories with a policy of their own.

std::string policyLabel(std::optional<StoragePolicy> policy);  // For example, "ssd x3".

class RedundancyOracle {
 public:
  explicit RedundancyOracle(SimCluster& cluster) : cluster_(cluster) {}

  void policyChanged(InodeId directory, std::optional<StoragePolicy> policy);
  // Call it after the change has returned. The blocks that exist then need not meet any policy.
  void classChanged(uint32_t store, StorageClass storageClass) { classes_[store] = storageClass; }
  void excuse(InodeId file) { excusedFiles_.insert(file); }
  // Exempts all blocks of the file, present and future, from wrongNewBlocks().

  const PolicyMap& policies() const { return policies_; }

  std::vector<InodeId> files();  // Returns the regular files that have a name.
  std::vector<std::string> wrongNewBlocks();
  // Describes the blocks that were created since the last policy change and do not meet their
  // policy.

  std::vector<std::string> wrongReplicas();
  // Describes the blocks whose replicas on running stores do not match their pool. The replicas
  // must have the right number and, as far as there are enough hosts, be on distinct hosts and of
  // the pool's class. Healing takes time, so poll until the result is empty.

  struct Shortfall {
    std::set<InodeId> misplaced;  // Files with a block that does not meet the policy.
    std::set<InodeId> underReplicated;
    // The misplaced files that have fewer replicas than one of their directories promises.
  };
  Shortfall shortfall();

 private:
  struct LiveFile {
    std::string path;
    std::set<StoragePolicy> policies;  // The policies of the directories that name the file.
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
  std::set<InodeId> linkedAcross_;
  // The files that had names under different policies at the last change. Their policy can change
  // when a name is removed.
};

}  // namespace dfs
