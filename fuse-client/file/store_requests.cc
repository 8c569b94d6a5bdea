#include "fuse-client/file/store_requests.h"

#include <algorithm>

namespace dfs {

std::set<ChainId> StoreRequests::chains() const {
  std::set<ChainId> all;
  for (const auto& one : requests_) {
    if (one.chain) all.insert(one.chain);
  }
  return all;
}

bool StoreRequests::anyStuck(ViewPools& pools, StoragePolicy policy) const {
  return std::ranges::any_of(requests_, [&](const Request& one) {
    return one.chain ? pools.isDown(one.chain) : !pools.anyServes(policy);
  });
}

void StoreRequests::cancelStuck(const ViewPools& pools) {
  for (auto& one : requests_) {
    if (!one.chain || pools.isDown(one.chain)) one.cancel->fulfill();
  }
}

}  // namespace dfs
