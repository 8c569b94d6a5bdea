#include "nameserver/cluster/chain_maker.h"

#include "common/base/limits.h"
#include "common/cluster/moment.h"
#include "nameserver/cluster/spread.h"

#include <kj/debug.h>
#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kChainIdMax = (1u << kChainBits) - 1;

uint64_t mixed(uint64_t x) {
  // The finalizer of splitmix64 (Steele, Lea, Flood 2014).
  x += 0x9e3779b97f4a7c15;
  x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9;
  x = (x ^ (x >> 27)) * 0x94d049bb133111eb;
  return x ^ (x >> 31);
}

class Maker {
 public:
  Maker(const View& view, const std::vector<NodeId>& usable, const ChainPlan& plan, uint64_t seed)
      : spread_(view),
        plan_(plan),
        seed_(seed),
        nodes_(usable),
        lastId_(firstAfter(leapOf(view.version, kVersionBits), kChainBits)) {
    for (auto node : nodes_) used_[node] = inAnyChain_[node] = 0;
    for (auto& [id, chain] : view.chains) {
      lastId_ = std::max(lastId_, id.value);
      if (inPlan(chain, plan)) count(chain);
      for (auto& m : chain.members) inAnyChain_[m.node] += 1;
    }
  }

  bool needed() const {
    uint64_t places = 0;
    for (auto& [node, count] : used_) places += count;
    return places < nodes_.size() * kChainsPerNode &&
           std::any_of(nodes_.begin(), nodes_.end(),
                       [&](NodeId n) { return inAnyChain_.at(n) < kChainsPerNode / 2; });
  }

  std::vector<ChainInfo> make(size_t countMax) {
    std::vector<ChainInfo> chains;
    while (lastId_ < kChainIdMax && chains.size() < countMax) {
      auto first = *std::min_element(nodes_.begin(), nodes_.end(), [&](NodeId a, NodeId b) {
        return std::pair(used_.at(a), tie(a)) < std::pair(used_.at(b), tie(b));
      });
      if (used_.at(first) >= kChainsPerNode) break;
      chains.push_back(chainFrom(first));
    }
    return chains;
  }

 private:
  uint64_t tie(NodeId node) const { return mixed(seed_ ^ mixed(lastId_ << 32 ^ node.value)); }
  uint64_t pairs(NodeId a, NodeId b) const {
    auto found = pairs_.find(std::minmax(a, b));
    return found == pairs_.end() ? 0 : found->second;
  }

  void count(const ChainInfo& chain) {
    for (auto& m : chain.members) {
      if (used_.count(m.node) != 0) used_[m.node] += 1;
      for (auto& other : chain.members) {
        if (m.node < other.node) pairs_[{m.node, other.node}] += 1;
      }
    }
    if (!chain.members.empty()) heads_[chain.members[0].node] += 1;
  }

  kj::Maybe<NodeId> partner(const std::vector<NodeId>& chosen) const {
    kj::Maybe<NodeId> best;
    std::tuple<uint32_t, uint64_t, uint64_t, uint64_t> bestScore;
    for (auto node : nodes_) {
      if (std::find(chosen.begin(), chosen.end(), node) != chosen.end()) continue;
      uint64_t together = 0;
      for (auto c : chosen) together += pairs(c, node);
      auto with = chosen;
      with.push_back(node);
      auto score = std::tuple(spread_.lack(with, with.size()), together, used_.at(node), tie(node));
      if (best == nullptr || score < bestScore) {
        best = node;
        bestScore = score;
      }
    }
    return best;
  }

  ChainInfo chainFrom(NodeId first) {
    std::vector<NodeId> chosen{first};
    while (chosen.size() < plan_.members) {
      chosen.push_back(KJ_ASSERT_NONNULL(partner(chosen), "too few daemons for a chain"));
    }
    std::sort(chosen.begin(), chosen.end(), [&](NodeId a, NodeId b) {
      auto headsOf = [&](NodeId n) { return heads_.count(n) == 0 ? 0 : heads_.at(n); };
      return std::pair(headsOf(a), tie(a)) < std::pair(headsOf(b), tie(b));
    });
    ChainInfo chain{ChainId(++lastId_), 1, plan_.replicas, {}};
    for (auto node : chosen) chain.members.push_back({node, MemberState::SERVING, 1});
    count(chain);
    return chain;
  }

  const Spread spread_;
  const ChainPlan plan_;
  const uint64_t seed_;
  const std::vector<NodeId> nodes_;
  std::map<NodeId, uint64_t> used_;
  std::map<NodeId, uint64_t> inAnyChain_;  // also those that healing has yet to fit to the plan
  std::map<NodeId, uint64_t> heads_;
  std::map<std::pair<NodeId, NodeId>, uint64_t> pairs_;
  uint64_t lastId_;
};

}  // namespace

ChainPlan planFor(const View& view, uint8_t wantedReplicas) {
  uint32_t wanted = wantedReplicas != 0 ? wantedReplicas : view.nodes.size() >= 2 ? 2 : 1;
  wanted = std::min(wanted, kReplicasMax);
  auto members = std::min<size_t>(wanted, std::max<size_t>(1, view.nodes.size()));
  for (auto& [id, chain] : view.chains) {
    // While one takes the place of another there is one more.
    if (chain.replicas == wanted)
      members = std::max(members, std::min<size_t>(chain.members.size(), wanted));
  }
  return {static_cast<uint8_t>(wanted), static_cast<uint32_t>(members)};
}

size_t chainsMax(uint32_t replicas) {
  constexpr size_t kChainBytes = 32, kMemberBytes = 16;  // on the wire
  return kFrameBytesMax / 2 / (kChainBytes + replicas * kMemberBytes);
}

bool inPlan(const ChainInfo& chain, const ChainPlan& plan) {
  return chain.replicas == plan.replicas && chain.members.size() >= plan.members;
}

std::vector<ChainInfo> missingChains(const View& view, const std::vector<NodeId>& usable,
                                     const ChainPlan& plan, uint64_t seed) {
  if (usable.empty() || usable.size() < plan.members) return {};
  if (view.chains.size() >= chainsMax(plan.replicas)) return {};
  Maker maker(view, usable, plan, seed);
  if (!maker.needed()) return {};
  return maker.make(chainsMax(plan.replicas) - view.chains.size());
}

}  // namespace dfs
