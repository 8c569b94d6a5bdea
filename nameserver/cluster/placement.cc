#include "nameserver/cluster/placement.h"

#include "nameserver/cluster/class_assignment.h"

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

struct ChainRoom {
  uint64_t bytes = UINT64_MAX;  // the least of the members that have to take them
  bool isTight = false, hasTightSsd = false,
       hasTightStranger = false;  // that is of the other class
};

std::optional<ChainRoom> roomOf(const View& view, const StoreRegistry& registry,
                                const ChainInfo& chain) {
  // None: it does not serve, or a member has not reported yet.
  if (chain.servingCount() == 0) return std::nullopt;
  ChainRoom room;
  for (auto& m : chain.members) {
    if (!takesWrites(m)) continue;
    auto store = registry.find(m.node);
    if (store == nullptr || store->registration == 0) return std::nullopt;
    room.bytes = std::min(room.bytes, store->space.usable());
    if (store->space.usable() >= store->space.total / kBackgroundShare) continue;
    room.isTight = true;
    room.hasTightSsd = room.hasTightSsd || view.nodes.at(m.node).isIn(StorageClass::SSD);
    room.hasTightStranger = room.hasTightStranger || isOfOtherClass(view, chain, m.node);
  }
  return room;
}

std::vector<const ChainInfo*> chainsFor(const View& view, const Pools& pools,
                                        StoragePolicy policy) {
  std::map<PoolId, Pool> met;
  std::vector<const ChainInfo*> preferred, others;
  for (auto& [id, chain] : view.chains) {
    // Healing is about to restore the count of one that was out of use.
    if (!policy.accepts(chain.pool) || chain.replicas < policy.replicas) continue;
    auto& pool =
        met.try_emplace(chain.pool, view, pools.settings().replicas, chain.pool).first->second;
    (pool.prefers(chain) ? preferred : others).push_back(&chain);
  }
  return preferred.empty() ? others : preferred;  // these are better than none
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

Outcome<Places> placeBlocks(const View& view, const StoreRegistry& registry, const Pools& pools,
                            BlocksWanted wanted, Random& random) {
  auto [policy, size, blocks] = wanted;
  if (blocks == 0) return Places();
  auto ids = pools.of(policy);
  auto first = (size == FileSize::SMALL ? ids.front() : ids.back()).storageClass;
  auto ofFirstClass = storesOfClass(view, first);
  bool serving = false;
  std::vector<Candidate> from;
  std::tuple best(true, true, true, true);
  for (auto* chain : chainsFor(view, pools, policy)) {
    auto room = roomOf(view, registry, *chain);
    if (!room) continue;
    serving = true;
    if (room->bytes < kBlockBytes) continue;
    bool isGuest =
        ids.size() > 1 || (chain->pool.storageClass == StorageClass::HDD && room->hasTightStranger);
    if (view.reservesSsds && room->hasTightSsd && isGuest) continue;
    std::tuple rank(room->hasTightStranger, chain->servingCount() != chain->members.size(),
                    ids.size() > 1 && room->isTight,
                    chain->pool.storageClass != first || membersOutside(*chain, ofFirstClass) != 0);
    if (rank > best) continue;
    if (rank < std::exchange(best, rank)) from.clear();
    from.push_back({chain->id, static_cast<double>(room->bytes)});
  }
  if (from.empty()) {
    // No chain will ever be made for a class that has no store.
    bool hasLostClass = first != StorageClass::ANY && pools.domains(first).stores == 0;
    return serving || hasLostClass ? Errno::NO_SPACE : Errno::AGAIN;
  }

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

bool blocksWrites(const View& view, const StoreRegistry& registry, const Pools& pools,
                  StorageClass storageClass) {
  auto isCause = [&](const ChainMember& m) {
    return takesWrites(m) && view.nodes.at(m.node).isIn(storageClass) &&
           registry.find(m.node)->space.full();
  };
  return std::ranges::any_of(pools.inUse(), [&](PoolId id) {
    bool blocked = false;
    for (auto* chain : chainsFor(view, pools, {id.storageClass, id.replicas})) {
      auto room = roomOf(view, registry, *chain);
      if (room && room->bytes >= kBlockBytes) return false;
      blocked = blocked || (room && std::ranges::any_of(chain->members, isCause));
    }
    return blocked;
  });
}

}  // namespace dfs
