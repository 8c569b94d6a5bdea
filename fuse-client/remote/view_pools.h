#pragma once
// What the view says about the pools that a storage policy uses (J2).
//
// Thread: the loop's. Owner: Session, whose view outlives it. Only the first call after a change of
// the view walks the chains. A chain that the view lacks is newer than the view, and counts as
// good.

#include "common/cluster/view.h"

#include <map>
#include <set>

namespace dfs {

class ViewPools {
 public:
  explicit ViewPools(const View& view) : view_(view) {}
  KJ_DISALLOW_COPY(ViewPools);

  struct Pool {
    std::set<NodeId> stores;
    bool serves = false;  // At least one of the pool's chains serves.
  };
  template <typename Test> bool anyOf(StoragePolicy policy, Test test) {
    // Returns whether `test` holds for any pool in which the policy's new blocks are placed.
    if (auto* own = find({policy.storageClass, policy.replicas})) return test(*own);
    if (policy.storageClass != StorageClass::ANY) return false;
    auto* ssd = find({StorageClass::SSD, policy.replicas});
    auto* hdd = find({StorageClass::HDD, policy.replicas});
    return (ssd != nullptr && test(*ssd)) || (hdd != nullptr && test(*hdd));
  }
  bool anyServes(StoragePolicy policy);
  bool separatesSmallFiles(StoragePolicy policy);
  // Returns true if the policy puts small files on SSDs and large ones on hard disks (J3).
  bool yieldsSsds(StoragePolicy policy) {
    // Returns true if the policy must leave room on the SSDs for a policy that names them (H14).
    return view_.reservesSsds && separatesSmallFiles(policy);
  }
  uint8_t replicasOf(StoragePolicy policy);  // Returns 0 if the count is not known.

  StorageClass classOf(ChainId chain) const;
  bool isDown(ChainId chain) const;
  bool isAvoidable(ChainId chain, StoragePolicy policy);
  // Returns true if the chain is down and another chain of the policy serves.
  bool isMisplaced(BlockId block, StoragePolicy policy) const;
  // Returns true if the policy would put no new block into this block's pool.
  bool meets(const PlacementRule& rule, BlockId block, uint32_t length) const;
  bool sharesStores(ChainId chain, StoragePolicy policy) const;
  // Judges only by the storage classes.

 private:
  const Pool* find(PoolId id);
  void refresh();

  const View& view_;
  uint64_t version_ = 0;
  std::map<PoolId, Pool> pools_;
  uint8_t clusterReplicas_ = 0;
};

}  // namespace dfs
