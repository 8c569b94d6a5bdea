#include "nameserver/cluster/chain_maker.h"

#include "common/base/limits.h"
#include "common/cluster/moment.h"

#include <kj/debug.h>
#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kChainIdMax = (1u << kChainBits) - 1;
constexpr size_t kCandidatesMax = 64;  // for a member: the least used that lie apart

uint64_t mixed(uint64_t x) {
  // The finalizer of splitmix64 (Steele, Lea, Flood 2014).
  x += 0x9e3779b97f4a7c15;
  x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9;
  x = (x ^ (x >> 27)) * 0x94d049bb133111eb;
  return x ^ (x >> 31);
}

bool chainsAreMissing(const View& view, const std::vector<NodeId>& usable, const Pool& pool) {
  if (usable.empty() || usable.size() < pool.width()) return false;
  if (view.chains.size() >= chainsMax(pool.replicas())) return false;
  struct Count {
    uint64_t preferred = 0, all = 0;  // all: also those that healing has yet to fit to the pool
  };
  std::unordered_map<uint64_t, Count> counts;
  for (auto& [id, chain] : view.chains) {
    if (!pool.owns(id)) continue;
    for (auto& m : chain.members) {
      auto& count = counts[m.node.value];
      count = {count.preferred + pool.prefers(chain), count.all + 1};
    }
  }
  uint64_t places = 0;
  for (auto node : usable) places += counts[node.value].preferred;
  return places < usable.size() * kChainsPerNode && std::ranges::any_of(usable, [&](NodeId n) {
           return counts[n.value].all < kChainsPerNode / 2;
         });
}

}  // namespace

ChainMaker::ChainMaker(const View& view, const std::vector<NodeId>& usable, const Pool& pool,
                       uint64_t seed)
    : spread_(view),
      pool_(pool),
      seed_(seed),
      lastId_(firstAfter(leapOf(view.version, kVersionBits), kChainBits)) {
  if (!chainsAreMissing(view, usable, pool)) return;
  chainsLeft_ = chainsMax(pool.replicas()) - view.chains.size();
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
  auto id = pool_.chainIdAfter(ChainId(lastId_));
  if (chainsLeft_ == 0 || id.value > kChainIdMax) return std::nullopt;
  if (std::get<0>(*byPlaces_.begin()) >= kChainsPerNode) return std::nullopt;
  --chainsLeft_;
  std::vector<NodeId> chosen;
  while (chosen.size() < pool_.width()) chosen.push_back(nextMember(chosen));
  std::ranges::sort(chosen, {},
                    [this](NodeId n) { return std::pair(uses_.at(n.value).heads, tie(n)); });
  lastId_ = id.value;
  ChainInfo chain{id, 1, pool_.replicas(), {}};
  for (auto node : chosen) {
    chain.members.push_back({node, MemberState::SERVING, 1});
    byPlaces_.erase(rankOf(node));
  }
  count(chain);
  for (auto node : chosen) byPlaces_.insert(rankOf(node));
  return chain;
}

size_t chainsMax(uint32_t replicas) {
  constexpr size_t kChainBytes = 32, kMemberBytes = 16;  // on the wire
  return kFrameBytesMax / 2 / (kChainBytes + replicas * kMemberBytes);
}

}  // namespace dfs
