#include "nameserver/cluster/capacity.h"

#include "nameserver/cluster/spread.h"

#include <algorithm>
#include <numeric>
#include <unordered_set>

namespace dfs {
namespace {

using BytesByDomain = std::map<uint64_t, uint64_t>;

uint64_t bytesThatFit(const BytesByDomain& domains, size_t distinct) {
  // With each byte in `distinct` of the domains. The n largest take at most n replicas, so the rest must hold the others.
  std::vector<uint64_t> sizes;
  sizes.reserve(domains.size());
  for (auto& [domain, bytes] : domains) sizes.push_back(bytes);
  std::sort(sizes.rbegin(), sizes.rend());
  distinct = std::min(distinct, sizes.size());
  auto rest = std::accumulate(sizes.begin(), sizes.end(), uint64_t(0));
  auto fits = rest;
  for (size_t n = 0; n < distinct; rest -= sizes[n++]) fits = std::min(fits, rest / (distinct - n));
  return fits;
}

template <typename DomainOf>
size_t fewestDomains(const View& view, const Pool& pool, size_t replicas, DomainOf domainOf) {
  // A chain that could not spread out still takes blocks. Members that are yet to come are assumed to lie apart.
  auto fewest = replicas;
  std::vector<uint64_t> domains;
  for (auto& [id, chain] : view.chains) {
    if (!pool.owns(chain)) continue;
    domains.clear();
    for (auto& m : chain.members) {
      auto domain = domainOf(m.node);
      if (std::ranges::count(domains, domain) == 0) domains.push_back(domain);
    }
    fewest = std::min(fewest, domains.size() + replicas - std::min(replicas, chain.members.size()));
  }
  return fewest;
}

template <typename Counts>
Space spaceOfMembers(const View& view, const StoreRegistry& registry, const Pool& pool,
                     Counts counts) {
  std::unordered_set<uint64_t> members;
  for (auto& [id, chain] : view.chains) {
    if (!counts(chain)) continue;
    for (auto& m : chain.members) members.insert(m.node.value);
    if (members.size() == view.nodes.size()) break;
  }
  bool settled = true;
  std::map<NodeId, StoreSpace> stores;
  for (auto& [id, node] : view.nodes) {
    // It is replaced or drained. One of the other class may share a disk with those that count.
    if (!members.empty() && !members.contains(id.value) && node.isIn(pool.id().storageClass))
      continue;
    auto liveness = registry.find(id);
    if (liveness != nullptr && liveness->space.total != 0) stores[id] = liveness->space;
    if (liveness == nullptr && node.online &&
        registry.nowMs() - registry.startMs() < kSpaceSettleMs)
      settled = false;
  }
  auto space = usableSpace(view, pool, stores, pool.width());
  space.settled = settled;
  return space;
}

}  // namespace

Space usableSpace(const View& view, const Pool& pool, const std::map<NodeId, StoreSpace>& stores,
                  size_t replicas) {
  std::map<uint64_t, uint64_t> onDisk;
  for (auto& [id, store] : stores) onDisk[store.disk] += 1;
  Space space{UINT64_MAX, UINT64_MAX, true};
  auto limitBy = [&](auto domainOf) {
    BytesByDomain total, free;
    for (auto& [id, store] : stores) {
      if (!view.nodes.at(id).isIn(pool.id().storageClass)) continue;
      // A store sees only the sharers that lie next to its directory.
      auto sharers = store.disk == 0 ? store.sharers : onDisk[store.disk];
      total[domainOf(id)] += store.total * store.sharers / sharers;
      free[domainOf(id)] += store.full() ? 0 : store.usable() * store.sharers / sharers;
    }
    auto distinct = fewestDomains(view, pool, replicas, domainOf);
    space.bytes = std::min(space.bytes, bytesThatFit(total, distinct));
    space.bytesFree = std::min(space.bytesFree, bytesThatFit(free, distinct));
  };
  Spread spread(view);
  limitBy([](NodeId id) { return id.value; });
  limitBy([&](NodeId id) { return spread.hostOf(id); });
  limitBy([&](NodeId id) { return spread.zoneOf(id); });
  return space;
}

Space policySpace(const View& view, const StoreRegistry& registry, const Pools& pools,
                  StoragePolicy policy) {
  Space sum{0, 0, true};
  for (auto id : pools.of(policy)) {
    Pool pool(view, pools.settings().replicas, id);
    auto space =
        spaceOfMembers(view, registry, pool, [&](auto& chain) { return pool.owns(chain); });
    sum = {sum.bytes + space.bytes, sum.bytesFree + space.bytesFree, sum.settled && space.settled};
  }
  return sum;
}

Space classSpace(const View& view, const StoreRegistry& registry, const Pools& pools,
                 StorageClass storageClass) {
  Pool pool(view, pools.settings().replicas, {storageClass, 0});
  return spaceOfMembers(view, registry, pool, [](auto&) { return true; });
}

std::vector<StorageClass> separateClasses(const View& view) {
  auto isSsd = [](auto& entry) { return entry.second.isIn(StorageClass::SSD); };
  auto hasClass = [](auto& entry) { return entry.second.pool.storageClass != StorageClass::ANY; };
  if (std::ranges::any_of(view.nodes, isSsd) && !std::ranges::all_of(view.nodes, isSsd) &&
      std::ranges::any_of(view.chains, hasClass))
    return {StorageClass::SSD, StorageClass::HDD};
  return {StorageClass::ANY};
}

}  // namespace dfs
