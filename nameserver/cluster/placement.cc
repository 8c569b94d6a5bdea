#include "nameserver/cluster/placement.h"

#include <algorithm>
#include <cmath>

namespace dfs {
namespace {

constexpr int kBalancingRounds = 16;
constexpr size_t kWeighedChainsMax = 4096;  // of more, a random sample is taken

struct Candidate {
  ChainId chain;
  double weight = 0;
  double order = 0;
};

bool takesWrites(const ChainMember& m) {
  return m.state == MemberState::SERVING || m.state == MemberState::SYNCING;
}

bool roomOf(const StoreRegistry& registry, const ChainInfo& chain, uint64_t& room) {
  // The least of those that have to take the bytes. False: one of them has not told yet.
  room = UINT64_MAX;
  for (auto& m : chain.members) {
    if (!takesWrites(m)) continue;
    auto store = registry.find(m.node);
    if (store == nullptr || store->registration == 0) return false;
    room = std::min(room, store->space.usable());
  }
  return true;
}

void balanceWeights(const View& view, const StoreRegistry& registry,
                    std::vector<Candidate>& candidates) {
  // Iterative scaling toward weights that load each store in proportion to its room. Otherwise small stores would use each other up
  // and leave a large one without partners.
  struct Load {
    double room = 0, weight = 0;
  };
  std::map<NodeId, Load> loads;
  std::vector<std::vector<Load*>> members(candidates.size());
  for (size_t i = 0; i < candidates.size(); ++i) {
    for (auto& m : view.chains.at(candidates[i].chain).members) {
      if (!takesWrites(m)) continue;
      members[i].push_back(&loads[m.node]);
      members[i].back()->room = static_cast<double>(registry.find(m.node)->space.usable());
    }
  }
  for (int round = 0; round < kBalancingRounds; ++round) {
    for (auto& [id, load] : loads) load.weight = 0;
    for (size_t i = 0; i < candidates.size(); ++i) {
      for (auto load : members[i]) load->weight += candidates[i].weight;
    }
    for (size_t i = 0; i < candidates.size(); ++i) {
      double pressure = 0;
      for (auto load : members[i]) pressure += load->weight / load->room;
      candidates[i].weight *= static_cast<double>(members[i].size()) / pressure;
    }
  }
}

Places share(std::vector<Candidate>& chosen, uint32_t blocks) {
  double total = 0;
  for (auto& c : chosen) total += c.weight;
  Places places;
  uint32_t given = 0;
  double upTo = 0;
  for (auto& c : chosen) {
    upTo += c.weight;
    auto target = static_cast<uint32_t>(std::llround(blocks * std::min(1.0, upTo / total)));
    if (target > given) places.push_back({c.chain, target - given});
    given = std::max(given, target);
  }
  if (given < blocks) {
    if (places.empty()) places.push_back({chosen[0].chain, 0});
    places.back().second += blocks - given;
  }
  return places;
}

}  // namespace

Outcome<Places> placeBlocks(const View& view, const StoreRegistry& registry, const Pool& pool,
                            Random& random, uint32_t blocks) {
  if (blocks == 0) return Places();
  bool anyPreferred = std::any_of(view.chains.begin(), view.chains.end(),
                                  [&](auto& c) { return pool.prefers(c.second); });
  bool serving = false;
  std::vector<Candidate> whole;
  std::vector<Candidate> partial;
  for (auto& [id, chain] : view.chains) {
    // Until the pool has chains that it prefers, its others are better than none.
    if (!(anyPreferred ? pool.prefers(chain) : pool.owns(id)) || chain.servingCount() == 0)
      continue;
    uint64_t room = 0;
    if (!roomOf(registry, chain, room)) continue;
    serving = true;
    if (room < kBlockBytes) continue;
    Candidate candidate{id, static_cast<double>(room)};
    (chain.servingCount() == chain.members.size() ? whole : partial).push_back(candidate);
  }
  auto& from = whole.empty() ? partial : whole;
  if (from.empty()) return serving ? Errno::NO_SPACE : Errno::AGAIN;

  while (from.size() > kWeighedChainsMax) {
    from[random.next() % from.size()] = from.back();
    from.pop_back();
  }
  balanceWeights(view, registry, from);
  for (auto& candidate : from) {
    // Efraimidis and Spirakis (2006): the smallest of -log(u) / weight are a weighted sample.
    double u = (static_cast<double>(random.next() >> 11) + 1) / 9007199254740993.0;
    candidate.order = -std::log(u) / candidate.weight;
  }
  std::sort(from.begin(), from.end(), [](auto& a, auto& b) {
    return std::pair(a.order, a.chain) < std::pair(b.order, b.chain);
  });
  from.resize(std::min<size_t>({from.size(), blocks, kRowsPerAnswerMax}));
  return share(from, blocks);
}

}  // namespace dfs
