#include "nameserver/cluster/healing.h"

#include "common/base/limits.h"
#include "nameserver/cluster/candidate_search.h"
#include "nameserver/cluster/healing_progress.h"

#include <kj/debug.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <tuple>

namespace dfs {
namespace {

constexpr size_t kMembersMax = size_t(2) * kReplicasMax;

using Nodes = std::vector<NodeId>;

Nodes with(Nodes nodes, NodeId node) {
  nodes.push_back(node);
  return nodes;
}

Nodes without(Nodes nodes, NodeId node) {
  std::erase(nodes, node);
  return nodes;
}

class Healer {
 public:
  Healer(const View& view, const StoreSummaries& summaries, const Pools& pools, Horizon horizon)
      : view_(view),
        pools_(pools),
        horizon_(horizon),
        state_(view, summaries),
        search_(view.version) {
    state_.budget().measureAt(pools.replicas());
  }

  size_t advance() {
    // Does a little, and tells how much, in records visited. 0: it is done.
    work_ = 1;
    while (pass_ < passes_.size() && !passes_[pass_]()) ++pass_;
    return pass_ < passes_.size() ? work_ + search_.takeWork() : 0;
  }
  Healing result() { return kj::mv(result_); }

 private:
  using Pass = std::function<bool()>;  // takes one step; false: there was none left

  template <typename Items, typename Visit> Pass each(Items& items, Visit visit) {
    return [&items, visit, next = std::optional<decltype(items.begin())>()]() mutable {
      if (!next) next = items.begin();
      if (*next == items.end()) return false;
      visit(*(*next)++);
      return true;
    };
  }

  std::vector<Pass> makePasses() {
    auto replaceIf = [this](bool lacking) {
      return [this, lacking](ChainInfo& chain) {
        if (lacksReplicas(chain) == lacking) replace(chain);
      };
    };
    return {each(view_.chains, [this](auto& entry) { survey(entry.second); }),
            each(chains_, [this](auto& chain) { letGo(chain); }),
            each(chains_, [this](auto& chain) { expectLeaver(chain); }),
            each(chains_, replaceIf(true)),
            each(chains_, replaceIf(false)),
            each(chains_, [this](auto& chain) { grow(chain); }),
            each(state_.groups(),
                 [this](auto& group) {
                   work_ += group.all.size();
                   state_.findMeans(group);
                 }),
            each(state_.groups(), [this](auto& group) { chooseTakers(group); }),
            each(chains_, [this](auto& chain) { rebalance(chain); }),
            each(resting_, [this](auto& one) { rebalanceResting(*one.first, one.second); }),
            each(chains_, [this](auto& chain) { progress_.tally(chain); }),
            [this]() {
              progress_.tallyFilling();
              return false;
            },
            each(chains_, [this](auto& chain) { collect(chain); })};
  }

  uint8_t replicasFor(const ChainInfo& chain) {
    if (pools_.isCountInUse(chain.pool.replicas)) return pools_.replicasFor(chain);
    // Chains are never removed. One that is no longer needed must not depend on one disk, or on many.
    auto reports = [this](auto& m) { return isServing(m) && state_.store(m.node).summary.alive; };
    if (!state_.isCounted() || std::ranges::none_of(chain.members, reports)) return chain.replicas;
    return state_.bytesOf(chain) == 0 && chain.stripes.empty() ? pools_.replicas()
                                                               : chain.pool.replicas;
  }

  uint8_t replicasWithoutCopying(const ChainInfo& chain, uint8_t wanted) {
    if (wanted <= chain.replicas) return wanted;
    auto hasReported = [this](auto& m) {
      const auto& summary = state_.store(m.node).summary;
      return isServing(m) && summary.alive && summary.counted;
    };
    if (std::ranges::any_of(chain.members, hasReported) && state_.bytesOf(chain) == 0)
      return wanted;
    auto present =
        membersOf(chain, [&](auto& m) { return isServing(m) && state_.stays(chain, m); });
    return std::clamp<size_t>(present.size(), chain.replicas, wanted);
  }

  void survey(const ChainInfo& chain) {
    auto replicas = replicasFor(chain);
    if (state_.groupOf(chain).isEverything()) progress_.noteChainOfAllClasses();
    if (chain.replicas == replicas && state_.atRest(chain)) {
      auto bytes = resting_.emplace_back(&chain, state_.bytesOf(chain)).second;
      for (auto& m : chain.members) state_.store(m.node).count(bytes);
      return;
    }
    auto& next = chains_.emplace_back(chain);
    if (chain.servingCount() != 0) next.replicas = replicasWithoutCopying(chain, replicas);
    if (next.replicas < replicas) growing_[chain.id] = replicas;
    for (auto& m : chain.members) state_.enter(next, m);
  }

  void collect(ChainInfo& chain) {
    if (chain == view_.chains.at(chain.id)) return;
    chain.epoch += 1;
    result_.changed.push_back(kj::mv(chain));
  }

  // --- members go

  bool anyApart(const Nodes& nodes) {
    for (auto one : nodes) {
      for (auto other : nodes) {
        if (state_.store(one).summary.apart.count(other) != 0) return true;
      }
    }
    return false;
  }

  NodeId leaver(const ChainInfo& chain, const Nodes& all) {
    // Of those that serve, the one that `all` can best do without.
    bool empty = state_.bytesOf(chain) == 0;
    auto rank = [&](NodeId node) {
      auto& s = state_.store(node);
      return std::tuple(!anyApart(without(all, node)), s.duty == Duty::DRAINING,
                        -int64_t(state_.spread().lack(without(all, node), chain.replicas)),
                        !state_.groupOf(chain).has(s), s.duty != Duty::FILLING,
                        empty ? 0 : s.fill(), s.places, node);
    };
    auto serving = membersOf(chain, isServing);
    return *std::max_element(serving.begin(), serving.end(),
                             [&](NodeId a, NodeId b) { return rank(a) < rank(b); });
  }

  void letGo(ChainInfo& chain) {
    if (chain.members.size() <= chain.replicas || lacksReplicas(chain)) return;
    auto sound = membersOf(chain, [&](auto& m) {
      return isServing(m) && state_.store(m.node).summary.hasSoundCopyOf(chain.id);
    });
    auto going =
        membersOf(chain, [&](auto& m) { return !isServing(m) && !state_.comes(chain, m); });
    going.push_back(leaver(chain, membersOf(chain, isServing)));
    auto isMaintained = [this](NodeId id) { return state_.store(id).summary.isMaintained; };
    for (auto node : going) {
      if (without(sound, node).size() < chain.replicas) continue;
      // The last copy that is not on a store in maintenance stays until that is over.
      if (!std::ranges::all_of(sound, isMaintained) &&
          std::ranges::all_of(without(sound, node), isMaintained))
        continue;
      state_.leave(chain, node);
      std::erase_if(chain.members, [node](auto& m) { return m.node == node; });
    }
  }

  void expectLeaver(const ChainInfo& chain) {
    if (chain.members.size() <= chain.replicas || lacksReplicas(chain)) return;
    state_.leave(chain, leaver(chain, membersOf(chain, [](auto&) { return true; })));
  }

  // --- members come

  using Choice = CandidateSearch<ChainStore>::Choice;
  using Stores = std::vector<ChainStore*>;

  auto emptinessFor(const ChainInfo& chain) {
    // In a large cluster a rebuild is fastest if each store takes little. It is evened out later.
    bool spreadsWork = lacksReplicas(chain) && state_.groupOf(chain).all.size() > kTakersMax;
    return [&chain, spreadsWork, bytes = state_.bytesOf(chain)](const ChainStore& s) {
      auto fill = bytes == 0 ? 0 : s.fill(static_cast<double>(bytes));
      std::tuple rank(fill > kNearlyFull, spreadsWork ? s.coming[1] : 0, fill, s.places);
      return s.takes() && chain.stateOf(s.id) == nullptr ? std::optional(rank) : std::nullopt;
    };
  }

  template <typename Fits>
  auto checkFor(const ChainInfo& chain, uint64_t spareBytes, Fits fits, bool isGrowth = false) {
    return [this, &chain, spareBytes, fits, isGrowth](const ChainStore& s) {
      auto isApart = [&s](auto& m) { return isServing(m) && s.summary.apart.contains(m.node); };
      if (!fits(s.id)) return Obstacle::SPREAD;
      if (std::ranges::any_of(chain.members, isApart)) return Obstacle::APART;
      auto bytes = state_.missingAt(chain, s.id);
      if (s.summary.room < s.comingBytes + bytes + spareBytes) return Obstacle::NO_ROOM;
      bool isWithinClass = state_.atRest(chain) && std::ranges::all_of(chain.members, [&](auto& m) {
                             return state_.store(m.node).storageClass == s.storageClass ||
                                    state_.groupOf(chain).isEverything();
                           });
      auto claim = state_.claimOf(chain, s.id);
      if (isGrowth && claim == SpaceClaim::URGENT) claim = SpaceClaim::BACKGROUND;
      if (state_.budget().admits({s.id, bytes, claim, isWithinClass && !isGrowth}))
        return Obstacle::NONE;
      return lackOfSpareRoom(state_.groupOf(chain).storageClass);
    };
  }

  template <typename Fits> Choice emptiest(const Stores& among, const ChainInfo& chain, Fits fits) {
    return search_.best(among, emptinessFor(chain), checkFor(chain, kSpareBytes, fits));
  }

  template <typename Fits>
  Choice newMember(const ChainInfo& chain, Fits fits, bool isGrowth = false) {
    auto among = [&](const Stores& all) {
      return search_.search(all, {}, emptinessFor(chain),
                            checkFor(chain, kBlockBytes, fits, isGrowth),
                            [](auto&) { return true; });
    };
    auto& group = state_.groupOf(chain);
    auto choice = among(group.all);
    return choice.store != nullptr || group.isEverything() ? choice
                                                           : among(state_.everything().all);
  }

  bool add(ChainInfo& chain, Choice choice) {
    // True also if it has to wait for its turn.
    if (choice.store == nullptr) return false;
    auto node = choice.store->id;
    bool isBusy = choice.store->coming[lacksReplicas(chain)] >= kChainsComingMax;
    if ((isBusy && horizon_ == Horizon::NEXT_STEP) || chain.members.size() >= kMembersMax)
      return true;
    if (!result_.takesHistory && state_.claimOf(chain, node) == SpaceClaim::URGENT)
      result_.takesHistory = state_.budget().shortensClass(node, state_.missingAt(chain, node));
    chain.members.push_back({node, MemberState::WAITING, 0});
    state_.enter(chain, chain.members.back());
    expectLeaver(chain);
    return true;
  }

  void replace(ChainInfo& chain) {
    if (chain.servingCount() == 0 || state_.atRest(chain)) return;
    auto staying = membersOf(chain, [&](auto& m) { return state_.stays(chain, m); });
    if (staying.size() < chain.replicas) {
      auto lack = state_.spread().lack(staying, chain.replicas);
      auto fits = [&](NodeId id) {
        return state_.spread().lack(with(staying, id), chain.replicas) <= lack;
      };
      auto& group = state_.groupOf(chain);
      auto choice = newMember(chain, fits);
      // A member that refuses more is the store that came closest.
      for (auto& m : chain.members) {
        if (!isServing(m) && state_.store(m.node).takes() && state_.budget().isBelowFloor(m.node) &&
            !state_.store(m.node).full())
          choice.why = std::max(choice.why, lackOfSpareRoom(group.storageClass));
      }
      if (!add(chain, choice))
        progress_.noteUntaken(chain.id, std::max(choice.why, Obstacle::NO_STORE));
    }
    // One member is brought up at a time, and one without room would have its turn for ever.
    auto syncing = std::find_if(chain.members.begin(), chain.members.end(),
                                [](auto& m) { return m.state == MemberState::SYNCING; });
    auto next = std::find_if(chain.members.begin(), chain.members.end(), [&](auto& m) {
      return m.state == MemberState::WAITING && state_.comes(chain, m) &&
             state_.store(m.node).summary.apart.empty() && chain.latecomer(m.node) == nullptr;
    });
    if (syncing != chain.members.end() && next != chain.members.end() &&
        state_.hopeless(chain, *syncing))
      *next = {std::exchange(syncing->node, next->node), MemberState::WAITING, 0};
  }

  Obstacle addReplica(ChainInfo& chain, uint8_t wanted) {
    // Returns NONE also if the chain has to wait for its turn, or for a move that is under way.
    if (auto why = state_.atSource(chain); why != Obstacle::NONE) return why;
    auto staying = membersOf(chain, [&](auto& m) { return state_.stays(chain, m); });
    if (staying.size() < chain.replicas) return progress_.whyUntaken(chain.id);
    auto comes = [&](auto& m) { return state_.comes(chain, m); };
    auto isCounted = [&](auto& m) { return isServing(m) && state_.store(m.node).summary.counted; };
    if (std::ranges::any_of(chain.members, comes) || std::ranges::none_of(chain.members, isCounted))
      return Obstacle::NONE;
    auto lack = state_.spread().lack(staying, wanted);
    auto fits = [&](NodeId id) { return state_.spread().lack(with(staying, id), wanted) <= lack; };
    auto choice = newMember(chain, fits, true);
    if (choice.store == nullptr) return std::max(choice.why, Obstacle::NO_STORE);
    auto members = chain.members.size();
    chain.replicas += 1;
    add(chain, choice);
    if (chain.members.size() == members) chain.replicas -= 1;
    return Obstacle::NONE;
  }

  void grow(ChainInfo& chain) {
    // A chain that lacks a replica counts as damaged, and its repair outranks history. So its count
    // rises only together with a member that has been admitted as background work (H9).
    auto wanted = growing_.find(chain.id);
    if (wanted == growing_.end() || chain.servingCount() == 0) return;
    auto why = addReplica(chain, wanted->second);
    if (chain.replicas < wanted->second) progress_.tallyGrowth(chain, why);
    if (why != Obstacle::NONE) growing_.erase(wanted);  // evening out may make room for it
  }

  void chooseTakers(StoreGroup& group) {
    group.takers = search_.takers(
        group.all, [&](auto* s) { return std::tuple(!group.wants(*s), s->fill(), s->places); });
  }

  bool mayMove(const ChainInfo& chain, uint64_t bytes) {
    // Rules out most chains quickly.
    auto isIdle = [](auto* s) { return s->coming[0] < kChainsComingMax; };
    auto& group = state_.groupOf(chain);
    if (std::ranges::none_of(group.takers, isIdle) &&
        std::ranges::none_of(state_.everything().takers, isIdle))
      return false;
    if (state_.hasWrongClass(chain)) return true;
    for (auto& m : chain.members) {
      auto& from = state_.store(m.node);
      for (auto* to : group.takers) {
        if (isIdle(to) && wouldEven(group, from, *to, static_cast<double>(bytes))) return true;
      }
    }
    return state_.spread().lack(membersOf(chain, isServing), chain.replicas) != 0;
  }

  static bool wouldEven(const StoreGroup& group, const ChainStore& from, const ChainStore& to,
                        double bytes) {
    if (from.duty == Duty::FILLING && to.duty != Duty::FILLING)
      return false;  // the taker would be the one to leave
    // New blocks come with places in chains, also in empty ones.
    if (bytes == 0)
      return to.duty == Duty::FILLING && to.places < kChainsPerNode &&
             to.places + 1 < from.places && from.places > from.fairPlaces[!group.isEverything()];
    return (group.wants(to) || group.overfull(from)) && to.fill(bytes) <= from.fill(-bytes);
  }

  void rebalance(ChainInfo& chain) {
    if (growing_.contains(chain.id)) return;
    if (state_.isCounted() && state_.atRest(chain) && !spreadOut(chain) && !moveToClass(chain))
      evenOut(chain);
  }

  void rebalanceResting(const ChainInfo& chain, uint64_t bytes) {
    if (!state_.isCounted() || !mayMove(chain, bytes)) return;
    auto next = chain;
    rebalance(next);
    if (next != chain) chains_.push_back(kj::mv(next));
  }

  bool spreadOut(ChainInfo& chain) {
    auto members = membersOf(chain, isServing);
    auto lack = state_.spread().lack(members, chain.replicas);
    if (lack == 0) return false;
    auto better = [&](NodeId id) {
      auto all = with(members, id);
      return state_.spread().lack(without(all, leaver(chain, all)), chain.replicas) < lack;
    };
    return add(chain, emptiest(state_.groupOf(chain).takers, chain, better)) ||
           (!state_.groupOf(chain).isEverything() &&
            add(chain, emptiest(state_.everything().takers, chain, better)));
  }

  bool moveToClass(ChainInfo& chain) {
    if (!state_.hasWrongClass(chain)) return false;
    auto& group = state_.groupOf(chain);
    auto members = membersOf(chain, isServing);
    auto lack = state_.spread().lack(members, chain.replicas);
    auto bytes = static_cast<double>(state_.bytesOf(chain));
    auto replacesWrongOne = [&](NodeId id) {
      if (state_.store(id).fill(bytes) > kNearlyFull ||
          state_.store(id).coming[0] >= kChainsComingMax)
        return false;
      auto all = with(members, id);
      auto giver = leaver(chain, all);
      return !group.has(state_.store(giver)) &&
             state_.spread().lack(without(all, giver), chain.replicas) <= lack;
    };
    return add(chain, emptiest(group.takers, chain, replacesWrongOne));
  }

  void evenOut(ChainInfo& chain) {
    auto members = membersOf(chain, isServing);
    auto lack = state_.spread().lack(members, chain.replicas);
    auto bytes = static_cast<double>(state_.bytesOf(chain));
    auto& group = state_.groupOf(chain);
    auto evens = [&](NodeId id) {
      auto mayGive = [&](NodeId from) {
        return wouldEven(group, state_.store(from), state_.store(id), bytes);
      };
      bool othersWait =
          group.all.size() > kTakersMax && state_.store(id).coming[0] >= kChainsComingMax;
      if (othersWait || std::ranges::none_of(members, mayGive)) return false;
      auto all = with(members, id);
      auto giver = leaver(chain, all);
      return wouldEven(group, state_.store(giver), state_.store(id), bytes) &&
             state_.spread().lack(without(all, giver), chain.replicas) <= lack;
    };
    add(chain, emptiest(group.takers, chain, evens));
  }

  const View& view_;
  const Pools& pools_;
  const Horizon horizon_;
  HealingState state_;
  CandidateSearch<ChainStore> search_;
  std::vector<std::pair<const ChainInfo*, uint64_t>> resting_;  // chains at rest, and their bytes
  std::vector<ChainInfo> chains_;                               // the others
  std::map<ChainId, uint8_t> growing_;  // those of them that are to get a higher count
  Healing result_;
  HealingProgress progress_{state_, result_};
  std::vector<Pass> passes_ = makePasses();
  size_t pass_ = 0, work_ = 0;
};

}  // namespace

Healing heal(const View& view, const StoreSummaries& stores, const Pools& pools, Horizon horizon) {
  Healer healer(view, stores, pools, horizon);
  while (healer.advance() != 0) continue;
  return healer.result();
}

Task<Healing> healInSlices(const View& view, const StoreSummaries& stores, const Pools& pools,
                           WorkBudget& budget) {
  co_await budget.spend(view.chains.size());
  Healer healer(view, stores, pools, Horizon::NEXT_STEP);
  for (auto work = view.chains.size() + 1; work != 0; work = healer.advance()) {
    if (budget.exhausts(work)) co_await budget.pause();
  }
  co_return healer.result();
}

}  // namespace dfs
