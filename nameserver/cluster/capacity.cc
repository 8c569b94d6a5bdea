#include "nameserver/cluster/capacity.h"

#include "common/cluster/space_rule.h"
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

using Domains = std::array<uint64_t, 3>;  // store, host, zone

Domains domainsOf(const Spread& spread, NodeId id) {
  return {id.value, spread.hostOf(id), spread.zoneOf(id)};
}

Domains fewestDomains(const View& view, const Spread& spread, const Pool& pool, size_t replicas) {
  // A chain that could not spread out still takes blocks. Members that are yet to come are assumed to lie apart.
  Domains fewest{replicas, replicas, replicas};
  std::vector<Domains> members;
  for (auto& [id, chain] : view.chains) {
    if (!pool.owns(chain)) continue;
    members.clear();
    for (auto& m : chain.members) members.push_back(domainsOf(spread, m.node));
    for (size_t level = 0; level < fewest.size(); ++level) {
      uint64_t distinct = replicas - std::min(replicas, members.size());
      for (auto one = members.begin(); one != members.end(); ++one) {
        auto isSame = [&](auto& other) { return other[level] == (*one)[level]; };
        distinct += std::none_of(members.begin(), one, isSame);
      }
      fewest[level] = std::min(fewest[level], distinct);
    }
  }
  return fewest;
}

template <typename Counts>
Space spaceOfMembers(const View& view, const StoreRegistry& registry, const Pool& pool,
                     Counts counts, bool isGuest = false) {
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
    if (isGuest && stores.contains(id)) stores[id].reserve += stores[id].total / kBackgroundShare;
    if (!stores.contains(id) && node.online &&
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
  Spread spread(view);
  auto fewest = fewestDomains(view, spread, pool, replicas);
  for (size_t level = 0; level < fewest.size(); ++level) {
    BytesByDomain total, free;
    for (auto& [id, store] : stores) {
      if (!view.nodes.at(id).isIn(pool.id().storageClass)) continue;
      // A store sees only the sharers that lie next to its directory.
      auto sharers = store.disk == 0 ? store.sharers : onDisk[store.disk];
      auto domain = domainsOf(spread, id)[level];
      total[domain] += store.total * store.sharers / sharers;
      free[domain] += store.full() ? 0 : store.usable() * store.sharers / sharers;
    }
    space.bytes = std::min(space.bytes, bytesThatFit(total, fewest[level]));
    space.bytesFree = std::min(space.bytesFree, bytesThatFit(free, fewest[level]));
  }
  return space;
}

Space policySpace(const View& view, const StoreRegistry& registry, const Pools& pools,
                  StoragePolicy policy) {
  Space sum{0, 0, true};
  auto ids = pools.of(policy);
  for (auto id : ids) {
    bool isGuest = view.reservesSsds && ids.size() > 1 && id.storageClass == StorageClass::SSD;
    Pool pool(view, pools.settings().replicas, id);
    auto space = spaceOfMembers(
        view, registry, pool, [&](auto& chain) { return pool.owns(chain); }, isGuest);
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
