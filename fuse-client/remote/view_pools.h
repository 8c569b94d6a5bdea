#pragma once
// What the view says about the pools that a storage policy uses (J2).
//
// Thread: the loop's. Owner: Session, whose view outlives it. Only the first call after a change of
// the view walks the chains. A chain that the view lacks is newer than it, and counts as good.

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
    bool serves = false;  // some chain does
  };
  template <typename Test> bool anyOf(StoragePolicy policy, Test test) {
    // Of the pools in which new blocks are placed.
    if (auto* own = find({policy.storageClass, policy.replicas})) return test(*own);
    if (policy.storageClass != StorageClass::ANY) return false;
    auto* ssd = find({StorageClass::SSD, policy.replicas});
    auto* hdd = find({StorageClass::HDD, policy.replicas});
    return (ssd != nullptr && test(*ssd)) || (hdd != nullptr && test(*hdd));
  }
  bool anyServes(StoragePolicy policy);
  bool separatesSmallFiles(StoragePolicy policy);  // J3
  bool yieldsSsds(StoragePolicy policy) {          // to a policy that names them (H14)
    return view_.reservesSsds && separatesSmallFiles(policy);
  }
  uint8_t replicasOf(StoragePolicy policy);        // 0: not known

  StorageClass classOf(ChainId chain) const;
  bool isDown(ChainId chain) const;
  bool isAvoidable(ChainId chain, StoragePolicy policy);  // it is down, and another one serves
  bool isMisplaced(BlockId block, StoragePolicy policy) const;  // no new block would go there
  bool meets(const PlacementRule& rule, BlockId block, uint32_t length) const;
  bool sharesStores(ChainId chain, StoragePolicy policy) const;  // as far as the classes tell

 private:
  const Pool* find(PoolId id);
  void refresh();

  const View& view_;
  uint64_t version_ = 0;
  std::map<PoolId, Pool> pools_;
  uint8_t clusterReplicas_ = 0;
};

}  // namespace dfs
