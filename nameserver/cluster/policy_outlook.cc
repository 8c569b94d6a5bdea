#include "nameserver/cluster/policy_outlook.h"

#include "nameserver/cluster/capacity.h"
#include "nameserver/cluster/chain_maker.h"
#include "nameserver/cluster/spread.h"

#include <algorithm>

namespace dfs {
namespace {

std::string obstacleTo(const View& view, const StoreRegistry& registry, const Pools& pools,
                       StoragePolicy policy) {
  auto replicas = pools.replicas(policy.replicas);
  auto ids = pools.of(policy);
  auto wanted = ids.size() == 1 ? ids[0].storageClass : StorageClass::ANY;
  auto stores = wanted == StorageClass::ANY ? "stores" : className(wanted) + std::string(" stores");
  auto inService = std::ranges::count_if(view.nodes, [&](auto& entry) {
    auto& node = entry.second;
    return node.isIn(wanted) && node.role.duty != Duty::DRAINING &&
           registry.presence(node) != Presence::GONE;
  });
  if (inService < replicas) {
    return "it needs " + std::to_string(replicas) + " " + stores +
           " in service, and the cluster has " + std::to_string(inService) +
           ": add or start a store" +
           (wanted == StorageClass::ANY ? "" : ", or correct a class with `dfs node class`");
  }
  if (wanted != StorageClass::ANY && !pools.suffices(wanted, replicas)) {
    return "the " + stores + " are on too few hosts or in too few zones to keep " +
           std::to_string(replicas) +
           " replicas apart: add one on another host, or in another zone";
  }
  for (auto id : ids) {
    Pool pool(view, pools.settings().replicas, id);
    auto isOwn = [&pool](auto& entry) { return pool.owns(entry.second); };
    if (std::ranges::none_of(view.chains, isOwn) && chainsThatFit(view, pool) == 0)
      return "a cluster of this size cannot have more kinds of policy: use one that it has";
  }
  return "";
}

}  // namespace

PolicyOutlook outlookOf(const View& view, const StoreRegistry& registry, const Pools& pools,
                        StoragePolicy policy) {
  auto space = policySpace(view, registry, pools, policy);
  auto replicas = pools.replicas(policy.replicas);
  auto& domains = pools.domains(policy.storageClass);
  auto tolerated = [replicas](size_t count) {
    std::vector<uint8_t> apart(std::min<size_t>(count, replicas), 1);
    return static_cast<uint8_t>(std::max(0, failuresSurvived(apart, 1)));
  };
  return {replicas,
          space.bytes,
          space.bytesFree,
          tolerated(domains.stores),
          tolerated(domains.hosts),
          obstacleTo(view, registry, pools, policy),
          tolerated(domains.zones),
          Spread(view).hasZones()};
}

}  // namespace dfs
