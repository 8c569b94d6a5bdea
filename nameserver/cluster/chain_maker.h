#pragma once
// Which chains a pool lacks (N5): a pure function of who is there.
//
// Invariant: deterministic; ties are broken by a hash of the seed.

#include "common/base/limits.h"
#include "nameserver/cluster/pool.h"
#include "nameserver/cluster/spread.h"

#include <optional>

namespace dfs {

uint32_t chainsPerNode(const Pools& pools, PoolId id);  // fewer in a pool that only policies use
size_t chainsMax(uint32_t replicas);                    // that take a MiB of the view
size_t chainsThatFit(const View& view, const Pool& pool);
// That may still be created (C12): within that MiB for all pools, or a small share for each beyond it.

class ChainMaker {
  // Chains are missing when one of the `usable` daemons is in fewer than half of `perNode` chains of the pool, and all of them on
  // average in fewer than `perNode` that it prefers (else it gets places in those that are there: healing.h): so many that each of them is in `perNode`.
  // Members as far apart as they can be (spread.h); pairs and heads spread evenly.
 public:
  ChainMaker(const View& view, const std::vector<NodeId>& usable, const Pool& pool, uint64_t seed,
             uint32_t perNode = kChainsPerNode);
  std::optional<ChainInfo> next();  // none: nothing more is missing, or too few daemons

 private:
  struct Use {
    uint64_t places = 0, heads = 0;
    std::vector<NodeId> partners;  // once for each common chain
  };
  using Rank = std::tuple<uint64_t, uint64_t, NodeId>;

  uint64_t tie(NodeId node) const;
  Rank rankOf(NodeId node) const;
  void count(const ChainInfo& chain);
  NodeId nextMember(std::vector<NodeId> chosen) const;

  const Spread spread_;
  const Pool pool_;
  const uint64_t seed_;
  const uint32_t perNode_;
  uint64_t lastId_;
  size_t chainsLeft_ = 0;
  std::unordered_map<uint64_t, Use> uses_;
  std::set<Rank> byPlaces_;  // the usable daemons
};

}  // namespace dfs
