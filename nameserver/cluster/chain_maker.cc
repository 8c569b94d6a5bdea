#include "nameserver/cluster/chain_maker.h"

#include "common/base/limits.h"
#include "common/cluster/moment.h"

#include <kj/debug.h>
#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kChainIdMax = (1u << kChainBits) - 1;
constexpr size_t kCandidatesMax = 64;  // for a member: the least used that lie apart
constexpr size_t kAllChainsBytes = kFrameBytesMax / 2;
constexpr size_t kExtraChainsBytes = 256U << 10, kExtraBytesPerPool = 32U << 10;

uint64_t mixed(uint64_t x) {
  // The finalizer of splitmix64 (Steele, Lea, Flood 2014).
  x += 0x9e3779b97f4a7c15;
  x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9;
  x = (x ^ (x >> 27)) * 0x94d049bb133111eb;
  return x ^ (x >> 31);
}

constexpr size_t wireBytesOfChain(uint32_t replicas) {
  return 32 + replicas * size_t{16};
}

bool chainsAreMissing(const View& view, const std::vector<NodeId>& usable, const Pool& pool,
                      uint32_t perNode) {
  struct Count {
    uint64_t preferred = 0, all = 0;  // all: also those that healing has yet to fit to the pool
  };
  std::unordered_map<uint64_t, Count> counts;
  for (auto& [id, chain] : view.chains) {
    if (!pool.owns(chain)) continue;
    for (auto& m : chain.members) {
      auto& count = counts[m.node.value];
      count = {count.preferred + pool.prefers(chain), count.all + 1};
    }
  }
  uint64_t places = 0;
  for (auto node : usable) places += counts[node.value].preferred;
  return places < usable.size() * perNode &&
         std::ranges::any_of(usable, [&](NodeId n) { return counts[n.value].all < perNode / 2; });
}

}  // namespace

ChainMaker::ChainMaker(const View& view, const std::vector<NodeId>& usable, const Pool& pool,
                       uint64_t seed, uint32_t perNode)
    : spread_(view),
      pool_(pool),
      seed_(seed),
      perNode_(perNode),
      lastId_(firstAfter(leapOf(view.version, kVersionBits), kChainBits)) {
  if (usable.size() < pool.width()) return;
  auto fit = chainsThatFit(view, pool);
  if (fit == 0 || !chainsAreMissing(view, usable, pool, perNode)) return;
  chainsLeft_ = fit;
  for (auto node : usable) uses_[node.value] = {};
  for (auto& [id, chain] : view.chains) {
    lastId_ = std::max(lastId_, id.value);
    if (pool.prefers(chain)) count(chain);
  }
  for (auto node : usable) byPlaces_.insert(rankOf(node));
}

uint64_t ChainMaker::tie(NodeId node) const {
  return mixed(seed_ ^ mixed(lastId_ << 32 ^ node.value));
}

ChainMaker::Rank ChainMaker::rankOf(NodeId node) const {
  auto places = uses_.at(node.value).places;
  return {places, mixed(places << 32 ^ node.value), node};
}

void ChainMaker::count(const ChainInfo& chain) {
  for (auto& m : chain.members) {
    auto& use = uses_[m.node.value];
    use.places += 1;
    use.heads += m.node == chain.members[0].node;
    for (auto& other : chain.members) {
      if (other.node != m.node) use.partners.push_back(other.node);
    }
  }
}

NodeId ChainMaker::nextMember(std::vector<NodeId> chosen) const {
  std::optional<std::tuple<uint32_t, uint64_t, uint64_t, uint64_t, NodeId>> best;
  size_t candidates = 0;
  for (auto [places, order, node] : byPlaces_) {
    if (std::ranges::count(chosen, node) != 0) continue;
    chosen.push_back(node);
    auto lack = spread_.lack(chosen, chosen.size());
    chosen.pop_back();
    if (best && lack > std::get<0>(*best)) continue;
    uint64_t together = 0;
    for (auto other : chosen) together += std::ranges::count(uses_.at(other.value).partners, node);
    auto score = std::tuple(lack, together, places, tie(node), node);
    if (!best || score < *best) best = score;
    if (lack == 0 && ++candidates == kCandidatesMax) break;
  }
  KJ_ASSERT(best.has_value(), "too few daemons for a chain");
  return std::get<NodeId>(*best);
}

std::optional<ChainInfo> ChainMaker::next() {
  ChainId id(lastId_ + 1);
  if (chainsLeft_ == 0 || id.value > kChainIdMax) return std::nullopt;
  if (std::get<0>(*byPlaces_.begin()) >= perNode_) return std::nullopt;
  --chainsLeft_;
  std::vector<NodeId> chosen;
  while (chosen.size() < pool_.width()) chosen.push_back(nextMember(chosen));
  std::ranges::sort(chosen, {},
                    [this](NodeId n) { return std::pair(uses_.at(n.value).heads, tie(n)); });
  lastId_ = id.value;
  ChainInfo chain{id, 1, pool_.replicas(), {}, pool_.id()};
  for (auto node : chosen) {
    chain.members.push_back({node, MemberState::SERVING, 1});
    byPlaces_.erase(rankOf(node));
  }
  count(chain);
  for (auto node : chosen) byPlaces_.insert(rankOf(node));
  return chain;
}

uint32_t chainsPerNode(const Pools& pools, PoolId id) {
  constexpr uint32_t kForPolicies = 16;
  auto defaults = pools.of({});
  if (std::ranges::count(defaults, id) == 0) return kForPolicies;
  if (defaults.size() == 1) return kChainsPerNode;
  // Otherwise the first class could take all chains that fit.
  auto places = chainsMax(pools.replicas()) * pools.replicas();
  return std::min<size_t>(kChainsPerNode, places / pools.domains(StorageClass::ANY).stores);
}

size_t chainsMax(uint32_t replicas) {
  return kAllChainsBytes / wireBytesOfChain(replicas);
}

size_t chainsThatFit(const View& view, const Pool& pool) {
  size_t all = 0, own = 0;
  for (auto& [id, chain] : view.chains) {
    auto bytes = wireBytesOfChain(chain.replicas);
    all += bytes;
    if (pool.owns(chain)) own += bytes;
  }
  auto left = [](size_t limit, size_t used) { return limit - std::min(limit, used); };
  auto extra =
      std::min(left(kExtraBytesPerPool, own), left(kAllChainsBytes + kExtraChainsBytes, all));
  return std::max(left(kAllChainsBytes, all), extra) / wireBytesOfChain(pool.replicas());
}

}  // namespace dfs
