#include "nameserver/cluster/pool.h"

#include "common/base/limits.h"

#include <algorithm>

namespace dfs {

Pool::Pool(const View& view, uint8_t replicas, PoolId id, size_t poolCount)
    : index_(static_cast<size_t>(id)), poolCount_(poolCount), isAuto_(replicas == 0) {
  auto stores = std::max<size_t>(1, view.nodes.size());
  replicas_ = isAuto_ ? std::min<size_t>(stores, 2) : std::min<size_t>(replicas, kReplicasMax);
  width_ = std::min<size_t>(replicas_, stores);
  for (auto& [chainId, chain] : view.chains) {
    if (width_ == replicas_) break;
    // While one member takes the place of another there is one more.
    if (owns(chainId) && chain.replicas == replicas_)
      width_ = std::clamp<size_t>(chain.members.size(), width_, replicas_);
  }
}

uint8_t Pool::replicasFor(const ChainInfo& chain) const {
  return isAuto_ ? std::max(chain.replicas, replicas_) : replicas_;
}

ChainId Pool::chainIdAfter(ChainId last) const {
  ChainId next(last.value + 1);
  while (!owns(next)) next = ChainId(next.value + 1);
  return next;
}

bool Pool::prefers(const ChainInfo& chain) const {
  return owns(chain.id) && chain.replicas == replicas_ && chain.members.size() >= width_;
}

Pools::Pools(const View& view, const std::vector<uint8_t>& replicas) {
  pools_.reserve(replicas.size());
  for (uint32_t i = 0; i < replicas.size(); ++i)
    pools_.emplace_back(view, replicas[i], PoolId{i}, replicas.size());
}

}  // namespace dfs
