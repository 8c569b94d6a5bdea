#include "nameserver/cluster/pool.h"

#include "common/base/limits.h"

#include <algorithm>
#include <string_view>
#include <unordered_set>

namespace dfs {
namespace {

uint8_t clusterCount(const View& view, uint8_t setting) {
  return setting == 0 ? std::clamp<size_t>(view.nodes.size(), 1, 2)
                      : std::min<size_t>(setting, kReplicasMax);
}

Pools::Domains domainsOf(const View& view, StorageClass storageClass) {
  std::unordered_set<std::string_view> hosts, zones, hostsWithoutZone;
  size_t stores = 0;
  for (auto& [id, node] : view.nodes) {
    bool leaves = node.role.duty == Duty::DRAINING || node.role.duty == Duty::SUPERSEDED;
    if (leaves || !node.isIn(storageClass)) continue;
    ++stores;
    hosts.insert(node.host);
    node.zone.empty() ? hostsWithoutZone.insert(node.host) : zones.insert(node.zone);
  }
  return {stores, hosts.size(), zones.size() + hostsWithoutZone.size()};
}

}  // namespace

Pool::Pool(const View& view, uint8_t clusterReplicas, PoolId id)
    : id_(id), replicas_(id.replicas != 0 ? id.replicas : clusterCount(view, clusterReplicas)) {
  size_t stores = std::ranges::count_if(
      view.nodes, [id](auto& entry) { return entry.second.isIn(id.storageClass); });
  width_ = std::clamp<size_t>(stores, 1, replicas_);
  for (auto& [chainId, chain] : view.chains) {
    if (width_ == replicas_) break;
    // While one member takes the place of another there is one more.
    if (owns(chain) && chain.replicas == replicas_)
      width_ = std::clamp<size_t>(chain.members.size(), width_, replicas_);
  }
}

bool Pool::prefers(const ChainInfo& chain) const {
  return owns(chain) && chain.replicas == replicas_ && chain.members.size() >= width_;
}

Pools::Pools(const View& view, PoolSettings settings)
    : settings_(kj::mv(settings)), clusterReplicas_(clusterCount(view, settings_.replicas)) {
  for (auto one : {StorageClass::ANY, StorageClass::SSD, StorageClass::HDD})
    domains_[static_cast<size_t>(one)] = domainsOf(view, one);
}

Pools Pools::withClasses() const {
  auto then = *this;
  then.settings_.usesClasses = true;
  return then;
}

uint8_t Pools::replicasFor(const ChainInfo& chain) const {
  if (chain.pool.replicas != 0) return chain.pool.replicas;
  return settings_.replicas == 0 ? std::max(chain.replicas, clusterReplicas_) : clusterReplicas_;
}

bool Pools::suffices(StorageClass storageClass, uint8_t replicas) const {
  auto &has = domains(storageClass), &all = domains(StorageClass::ANY);
  return has.stores >= replicas && has.hosts >= std::min<size_t>(replicas, all.hosts) &&
         has.zones >= std::min<size_t>(replicas, all.zones);
}

bool Pools::splits(uint8_t wanted) const {
  return settings_.usesClasses && suffices(StorageClass::SSD, replicas(wanted)) &&
         suffices(StorageClass::HDD, replicas(wanted));
}

std::vector<PoolId> Pools::of(StoragePolicy policy) const {
  auto count = policy.replicas;
  if (policy.storageClass != StorageClass::ANY) return {{policy.storageClass, count}};
  if (splits(count)) return {{StorageClass::SSD, count}, {StorageClass::HDD, count}};
  // A chain across classes is as slow as its hard disk, and uses up an SSD.
  for (auto one : {StorageClass::SSD, StorageClass::HDD}) {
    if (splits(0) && suffices(one, replicas(count))) return {{one, count}};
  }
  return {{StorageClass::ANY, count}};
}

std::vector<PoolId> Pools::inUse() const {
  auto all = of({});
  for (auto policy : settings_.policies) {
    for (auto id : of(policy)) {
      if (std::ranges::count(all, id) == 0) all.push_back(id);
    }
  }
  return all;
}

bool Pools::isCountInUse(uint8_t replicas) const {
  return replicas == 0 ||
         std::ranges::count(settings_.policies, replicas, &StoragePolicy::replicas) != 0;
}

bool Pools::awaitsClass(const ChainInfo& chain) const {
  auto count = chain.pool.replicas;
  if (chain.pool.storageClass != StorageClass::ANY || !(splits(count) || splits(0))) return false;
  return chain.servingCount() != 0 &&
         of({StorageClass::ANY, count})[0].storageClass != StorageClass::ANY;
}

}  // namespace dfs
