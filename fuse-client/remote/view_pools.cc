#include "fuse-client/remote/view_pools.h"

namespace dfs {

void ViewPools::refresh() {
  if (version_ == view_.version) return;
  version_ = view_.version;
  pools_.clear();
  clusterReplicas_ = view_.clusterReplicas();
  for (const auto& [id, chain] : view_.chains) {
    auto& pool = pools_[chain.pool];
    pool.serves = pool.serves || chain.servingCount() != 0;
    for (const auto& member : chain.members) pool.stores.insert(member.node);
  }
}

const ViewPools::Pool* ViewPools::find(PoolId id) {
  refresh();
  auto found = pools_.find(id);
  return found == pools_.end() ? nullptr : &found->second;
}

bool ViewPools::anyServes(StoragePolicy policy) {
  return anyOf(policy, [](const Pool& pool) { return pool.serves; });
}

bool ViewPools::separatesSmallFiles(StoragePolicy policy) {
  // While there is a pool without a class, the others only serve policies that name theirs.
  auto has = [&](StorageClass one) { return find({one, policy.replicas}) != nullptr; };
  return policy.storageClass == StorageClass::ANY && !has(StorageClass::ANY) &&
         has(StorageClass::SSD) && has(StorageClass::HDD);
}

uint8_t ViewPools::replicasOf(StoragePolicy policy) {
  refresh();
  return policy.replicas != 0 ? policy.replicas : clusterReplicas_;
}

StorageClass ViewPools::classOf(ChainId chain) const {
  const auto* info = view_.chain(chain);
  return info == nullptr ? StorageClass::ANY : info->pool.storageClass;
}

bool ViewPools::isDown(ChainId chain) const {
  const auto* info = view_.chain(chain);
  return info != nullptr && info->servingCount() == 0;
}

bool ViewPools::isAvoidable(ChainId chain, StoragePolicy policy) {
  return isDown(chain) && anyServes(policy);
}

bool ViewPools::isMisplaced(BlockId block, StoragePolicy policy) const {
  const auto* info = view_.chain(block.chain());
  return info != nullptr && !policy.accepts(info->pool);
}

bool ViewPools::meets(const PlacementRule& rule, BlockId block, uint32_t length) const {
  const auto* info = view_.chain(block.chain());
  return info == nullptr || rule.isMetBy(info->pool, length);
}

bool ViewPools::sharesStores(ChainId chain, StoragePolicy policy) const {
  auto its = classOf(chain);
  return its == StorageClass::ANY || policy.storageClass == StorageClass::ANY ||
         its == policy.storageClass;
}

}  // namespace dfs
