#include "nameserver/cluster/healing.h"

#include "common/base/limits.h"
#include "nameserver/cluster/balance.h"
#include "nameserver/cluster/spread.h"

#include <kj/debug.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <tuple>
#include <unordered_map>

namespace dfs {
namespace {

constexpr size_t kMembersMax = size_t(2) * kReplicasMax;

using Nodes = std::vector<NodeId>;

bool serves(const ChainMember& m) {
  return m.state == MemberState::SERVING;
}

template <typename Is> Nodes membersOf(const ChainInfo& chain, Is is) {
  Nodes nodes;
  for (auto& m : chain.members) {
    if (is(m)) nodes.push_back(m.node);
  }
  return nodes;
}

Nodes with(Nodes nodes, NodeId node) {
  nodes.push_back(node);
  return nodes;
}

Nodes without(Nodes nodes, NodeId node) {
  std::erase(nodes, node);
  return nodes;
}

struct Store {
  // As it will be when all that is under way is done.
  NodeId id;
  const StoreSummary& summary;
  Duty duty;
  StorageClass storageClass;                                                      // SSD or HDD
  double capacity = static_cast<double>(summary.held.total() + summary.fragmentBytes +
                                        summary.room + 1);  // bytes
  uint64_t load = std::max<int64_t>(
      0, static_cast<int64_t>(summary.fragmentBytes) + summary.fragmentBytesComing);
  uint64_t places = 0;
  uint64_t fairPlaces[2] = {};
  // The mean of all stores, and of its class; or of those in its zone, if that is less.
  uint64_t comingBytes = std::max<int64_t>(0, summary.fragmentBytesComing);
  size_t coming[2] = {};  // chains, by whether they lack a copy

  void count(uint64_t bytes) {
    load += bytes;
    places += 1;
  }
  bool takes() const { return summary.alive && duty != Duty::DRAINING; }
  bool full() const { return summary.alive && summary.room < kBlockBytes; }
  double fill(double moreBytes = 0) const {
    return (static_cast<double>(load) + moreBytes) / capacity;
  }
};

struct StoreGroup {
  // The stores among which the chains of a class are evened out.
  StorageClass storageClass;
  std::vector<Store*> all = {}, takers = {};
  double mean = 0;  // how full they are together

  bool has(const Store& s) const { return isEverything() || s.storageClass == storageClass; }
  bool isEverything() const { return storageClass == StorageClass::ANY; }
  bool wants(const Store& s) const {
    return s.takes() && (s.duty == Duty::FILLING || s.fill() < mean - kUneven);
  }
  bool overfull(const Store& s) const { return s.full() || s.fill() > mean + kUneven; }
};

class Healer {
 public:
  Healer(const View& view, const StoreSummaries& summaries, const Pools& pools)
      : view_(view), spread_(view), pools_(pools), window_(view.version) {
    for (auto& [id, summary] : summaries) {
      auto& node = view.nodes.at(id);
      auto storageClass = node.isIn(StorageClass::SSD) ? StorageClass::SSD : StorageClass::HDD;
      auto& s = stores_.emplace(id, Store{id, summary, node.role.duty, storageClass}).first->second;
      byNumber_[id.value] = &s;
      everything_.all.push_back(&s);
      groupOf(storageClass).all.push_back(&s);
      counted_ = counted_ && (summary.counted || !summary.alive);
    }
  }

  size_t advance() {
    // Does a little, and tells how much, in records visited. 0: it is done.
    work_ = 1;
    while (pass_ < passes_.size() && !passes_[pass_]()) ++pass_;
    return pass_ < passes_.size() ? work_ : 0;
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
  Pass once(void (Healer::*step)()) {
    return [this, step]() {
      (this->*step)();
      return false;
    };
  }

  std::vector<Pass> makePasses() {
    auto replaceIf = [this](bool lacking) {
      return [this, lacking](ChainInfo& chain) {
        if (lacks(chain) == lacking) replace(chain);
      };
    };
    return {each(view_.chains, [this](auto& entry) { survey(entry.second); }),
            each(chains_, [this](auto& chain) { letGo(chain); }),
            each(chains_, [this](auto& chain) { expectLeaver(chain); }),
            each(chains_, replaceIf(true)),
            each(chains_, replaceIf(false)),
            each(groups_, [this](auto& group) { findMeans(group); }),
            each(groups_, [this](auto& group) { chooseTakers(group); }),
            each(chains_, [this](auto& chain) { rebalance(chain); }),
            each(resting_, [this](auto& one) { rebalanceResting(*one.first, one.second); }),
            each(chains_, [this](auto& chain) { tally(chain); }),
            once(&Healer::tallyFilling),
            each(chains_, [this](auto& chain) { collect(chain); })};
  }

  uint8_t replicasFor(const ChainInfo& chain) {
    if (pools_.isCountInUse(chain.pool.replicas)) return pools_.replicasFor(chain);
    // Chains are never removed. One that is no longer needed must not depend on one disk, or on many.
    auto reports = [this](auto& m) { return serves(m) && store(m.node).summary.alive; };
    if (!counted_ || std::ranges::none_of(chain.members, reports)) return chain.replicas;
    return bytesOf(chain) == 0 && chain.stripes.empty() ? pools_.replicas() : chain.pool.replicas;
  }

  void survey(const ChainInfo& chain) {
    auto replicas = replicasFor(chain);
    hasChainsOfAll_ = hasChainsOfAll_ || groupOf(chain).isEverything();
    if (chain.replicas == replicas && atRest(chain)) {
      auto bytes = resting_.emplace_back(&chain, bytesOf(chain)).second;
      for (auto& m : chain.members) store(m.node).count(bytes);
      return;
    }
    auto& next = chains_.emplace_back(chain);
    if (chain.servingCount() != 0) next.replicas = replicas;
    for (auto& m : chain.members) enter(next, m);
  }

  void collect(ChainInfo& chain) {
    if (chain == view_.chains.at(chain.id)) return;
    chain.epoch += 1;
    result_.changed.push_back(kj::mv(chain));
  }

  // --- how things stand

  Store& store(NodeId node) { return *byNumber_.at(node.value); }
  StoreGroup& groupOf(StorageClass storageClass) {
    return groups_.at(static_cast<size_t>(storageClass));
  }
  StoreGroup& groupOf(const ChainInfo& chain) {
    auto& group = groupOf(chain.pool.storageClass);
    return group.all.empty() ? everything_ : group;
  }
  bool hasWrongClass(const ChainInfo& chain) {
    auto& group = groupOf(chain);
    return !group.isEverything() &&
           std::ranges::any_of(chain.members, [&](auto& m) { return !group.has(store(m.node)); });
  }
  static bool lacks(const ChainInfo& chain) { return chain.servingCount() < chain.replicas; }

  uint64_t bytesOf(const ChainInfo& chain) {
    uint64_t most = 0;
    for (auto& m : chain.members) {
      if (serves(m) || m.state == MemberState::LAST_SERVING)
        most = std::max(most, store(m.node).summary.heldOf(chain.id));
    }
    return most;
  }

  uint64_t missingAt(const ChainInfo& chain, NodeId node) {
    auto bytes = bytesOf(chain);
    return bytes - std::min(bytes, store(node).summary.heldOf(chain.id));
  }

  bool hopeless(const ChainInfo& chain, const ChainMember& m) {
    // It does not serve, and waiting will not bring it up.
    if (serves(m)) return false;
    auto& s = store(m.node);
    auto apart = s.summary.apart.find(chain.tail().orDefault(NodeId()));
    return s.summary.lost || s.full() || (apart != s.summary.apart.end() && apart->second);
  }

  bool stays(const ChainInfo& chain, const ChainMember& m) {
    return !hopeless(chain, m) && store(m.node).duty != Duty::DRAINING;
  }
  bool comes(const ChainInfo& chain, const ChainMember& m) {
    return !serves(m) && store(m.node).summary.alive && stays(chain, m);
  }
  bool badAt(const ChainInfo& chain, NodeId node) {
    return store(node).summary.bad.count(chain.id) != 0;
  }

  Obstacle atSource(const ChainInfo& chain) {
    if (chain.servingCount() == 0) return Obstacle::NOT_SERVED;
    return badAt(chain, KJ_ASSERT_NONNULL(chain.tail())) ? Obstacle::BAD_BLOCKS : Obstacle::NONE;
  }

  bool atRest(const ChainInfo& chain) {
    auto well = [&](auto& m) {
      return serves(m) && store(m.node).takes() && !badAt(chain, m.node);
    };
    return chain.members.size() == chain.replicas &&
           std::all_of(chain.members.begin(), chain.members.end(), well);
  }

  void enter(const ChainInfo& chain, const ChainMember& m) {
    auto& s = store(m.node);
    s.count(bytesOf(chain));
    if (!comes(chain, m) || atSource(chain) != Obstacle::NONE) return;
    s.comingBytes += missingAt(chain, m.node);
    s.coming[lacks(chain)] += s.summary.apart.count(KJ_ASSERT_NONNULL(chain.tail())) == 0;
  }

  void leave(const ChainInfo& chain, NodeId node) {
    auto& s = store(node);
    s.load -= std::min(s.load, bytesOf(chain));
    s.places -= 1;
  }

  void findMeans(StoreGroup& group) {
    struct Sum {
      uint64_t places = 0, stores = 0;
    } all;
    std::map<size_t, Sum> zones;
    double load = 0, capacity = 1;
    work_ += group.all.size();
    for (auto* s : group.all) {
      if (!s->takes()) continue;
      load += static_cast<double>(s->load);
      capacity += s->capacity;
      for (auto* sum : {&all, &zones[spread_.zoneOf(s->id)]})
        *sum = {sum->places + s->places, sum->stores + 1};
    }
    group.mean = load / capacity;
    for (auto* s : group.all) {
      if (!s->takes()) continue;
      auto zone = zones[spread_.zoneOf(s->id)];
      s->fairPlaces[!group.isEverything()] =
          std::min(all.places / all.stores, zone.places / zone.stores);
    }
  }

  // --- members go

  bool anyApart(const Nodes& nodes) {
    for (auto one : nodes) {
      for (auto other : nodes) {
        if (store(one).summary.apart.count(other) != 0) return true;
      }
    }
    return false;
  }

  NodeId leaver(const ChainInfo& chain, const Nodes& all) {
    // Of those that serve, the one that `all` can best do without.
    bool empty = bytesOf(chain) == 0;
    auto rank = [&](NodeId node) {
      auto& s = store(node);
      return std::tuple(!anyApart(without(all, node)), s.duty == Duty::DRAINING,
                        -int64_t(spread_.lack(without(all, node), chain.replicas)),
                        !groupOf(chain).has(s), s.duty != Duty::FILLING, empty ? 0 : s.fill(),
                        s.places, node);
    };
    auto serving = membersOf(chain, serves);
    return *std::max_element(serving.begin(), serving.end(),
                             [&](NodeId a, NodeId b) { return rank(a) < rank(b); });
  }

  void letGo(ChainInfo& chain) {
    if (chain.members.size() <= chain.replicas || lacks(chain)) return;
    auto sound = membersOf(chain, [&](auto& m) {
      return serves(m) && store(m.node).summary.hasSoundCopyOf(chain.id);
    });
    auto going = membersOf(chain, [&](auto& m) { return !serves(m) && !comes(chain, m); });
    going.push_back(leaver(chain, membersOf(chain, serves)));
    for (auto node : going) {
      if (without(sound, node).size() < chain.replicas) continue;
      leave(chain, node);
      std::erase_if(chain.members, [node](auto& m) { return m.node == node; });
    }
  }

  void expectLeaver(const ChainInfo& chain) {
    if (chain.members.size() <= chain.replicas || lacks(chain)) return;
    leave(chain, leaver(chain, membersOf(chain, [](auto&) { return true; })));
  }

  // --- members come

  struct Choice {
    NodeId node;
    Obstacle why = Obstacle::NO_STORE;  // there is none
  };

  template <typename Fits>
  Choice emptiest(const std::vector<Store*>& among, const ChainInfo& chain, uint64_t spareBytes,
                  Fits fits) {
    Choice best;
    work_ += among.size() / 2;
    auto bytes = bytesOf(chain);
    // In a large cluster a rebuild is fastest if each store takes little. It is evened out later.
    bool spreadsWork = lacks(chain) && groupOf(chain).all.size() > kTakersMax;
    auto score = [bytes, spreadsWork](const Store& s) {
      auto fill = bytes == 0 ? 0 : s.fill(static_cast<double>(bytes));
      return std::tuple(fill > kNearlyFull, spreadsWork ? s.coming[1] : 0, fill, s.places);
    };
    std::optional<decltype(score(*among[0]))> bestScore;
    for (auto* candidate : among) {
      auto& s = *candidate;
      auto id = s.id;
      if (!s.takes() || (bestScore && score(s) >= *bestScore) || chain.stateOf(id) != nullptr)
        continue;
      auto apart = [&summary = s.summary](auto& m) {
        return serves(m) && summary.apart.count(m.node) != 0;
      };
      auto why = Obstacle::NONE;
      if (s.summary.room < s.comingBytes + missingAt(chain, id) + spareBytes)
        why = Obstacle::NO_ROOM;
      if (std::any_of(chain.members.begin(), chain.members.end(), apart)) why = Obstacle::APART;
      if (!fits(id)) why = Obstacle::SPREAD;
      best.why = std::max(best.why, why);
      if (why != Obstacle::NONE) continue;
      best.node = id;
      bestScore = score(s);
    }
    return best;
  }

  template <typename Fits>
  Choice replacement(const std::vector<Store*>& all, const ChainInfo& chain, Fits fits) {
    if (all.size() > kWindowStores) {
      std::vector<Store*> some;
      window_ += 1;
      some.reserve(kWindowStores);
      for (size_t i = 0; i < kWindowStores; ++i)
        some.push_back(all[(window_ + i * all.size() / kWindowStores) % all.size()]);
      auto choice = emptiest(some, chain, kBlockBytes, fits);
      if (choice.node || ++fullSearches_ > kFullSearchesMax) return choice;
    }
    return emptiest(all, chain, kBlockBytes, fits);
  }

  bool add(ChainInfo& chain, NodeId node) {
    // True also if it has to wait for its turn.
    if (!node) return false;
    if (store(node).coming[lacks(chain)] >= kChainsComingMax || chain.members.size() >= kMembersMax)
      return true;
    chain.members.push_back({node, MemberState::WAITING, 0});
    enter(chain, chain.members.back());
    expectLeaver(chain);
    return true;
  }

  void replace(ChainInfo& chain) {
    if (chain.servingCount() == 0 || atRest(chain)) return;
    auto staying = membersOf(chain, [&](auto& m) { return stays(chain, m); });
    if (staying.size() < chain.replicas) {
      auto lack = spread_.lack(staying, chain.replicas);
      auto fits = [&](NodeId id) {
        return spread_.lack(with(staying, id), chain.replicas) <= lack;
      };
      auto& group = groupOf(chain);
      auto choice = replacement(group.all, chain, fits);
      if (!choice.node && !group.isEverything()) choice = replacement(everything_.all, chain, fits);
      if (!add(chain, choice.node)) untaken_[chain.id] = choice.why;
    }
    // One member is brought up at a time, and one without room would have its turn for ever.
    auto syncing = std::find_if(chain.members.begin(), chain.members.end(),
                                [](auto& m) { return m.state == MemberState::SYNCING; });
    auto next = std::find_if(chain.members.begin(), chain.members.end(), [&](auto& m) {
      return m.state == MemberState::WAITING && comes(chain, m) &&
             store(m.node).summary.apart.empty() && chain.latecomer(m.node) == nullptr;
    });
    if (syncing != chain.members.end() && next != chain.members.end() && hopeless(chain, *syncing))
      *next = {std::exchange(syncing->node, next->node), MemberState::WAITING, 0};
  }

  void chooseTakers(StoreGroup& group) {
    auto sorted = group.all;
    work_ += sorted.size();
    std::erase_if(sorted, [](auto* s) { return !s->takes(); });
    std::ranges::stable_sort(
        sorted, {}, [&](auto* s) { return std::tuple(!group.wants(*s), s->fill(), s->places); });
    std::set<size_t> zones;
    for (auto* s : sorted) {
      bool addsZone = zones.size() < kTakersMax && zones.insert(spread_.zoneOf(s->id)).second;
      if (group.takers.size() < kTakersMax || addsZone) group.takers.push_back(s);
    }
  }

  bool mayMove(const ChainInfo& chain, uint64_t bytes) {
    // Rules out most chains quickly.
    auto isIdle = [](auto* s) { return s->coming[0] < kChainsComingMax; };
    auto& group = groupOf(chain);
    if (std::ranges::none_of(group.takers, isIdle) &&
        std::ranges::none_of(everything_.takers, isIdle))
      return false;
    if (hasWrongClass(chain)) return true;
    for (auto& m : chain.members) {
      auto& from = store(m.node);
      for (auto* to : group.takers) {
        if (isIdle(to) && wouldEven(group, from, *to, static_cast<double>(bytes))) return true;
      }
    }
    return spread_.lack(membersOf(chain, serves), chain.replicas) != 0;
  }

  static bool wouldEven(const StoreGroup& group, const Store& from, const Store& to, double bytes) {
    if (from.duty == Duty::FILLING && to.duty != Duty::FILLING)
      return false;  // the taker would be the one to leave
    // New blocks come with places in chains, also in empty ones.
    if (bytes == 0)
      return to.duty == Duty::FILLING && to.places < kChainsPerNode &&
             to.places + 1 < from.places && from.places > from.fairPlaces[!group.isEverything()];
    return (group.wants(to) || group.overfull(from)) && to.fill(bytes) <= from.fill(-bytes);
  }

  void rebalance(ChainInfo& chain) {
    if (counted_ && atRest(chain) && !spreadOut(chain) && !moveToClass(chain)) evenOut(chain);
  }

  void rebalanceResting(const ChainInfo& chain, uint64_t bytes) {
    if (!counted_ || !mayMove(chain, bytes)) return;
    auto next = chain;
    rebalance(next);
    if (next != chain) chains_.push_back(kj::mv(next));
  }

  bool spreadOut(ChainInfo& chain) {
    auto members = membersOf(chain, serves);
    auto lack = spread_.lack(members, chain.replicas);
    if (lack == 0) return false;
    auto better = [&](NodeId id) {
      auto all = with(members, id);
      return spread_.lack(without(all, leaver(chain, all)), chain.replicas) < lack;
    };
    return add(chain, emptiest(groupOf(chain).takers, chain, kSpareBytes, better).node) ||
           (!groupOf(chain).isEverything() &&
            add(chain, emptiest(everything_.takers, chain, kSpareBytes, better).node));
  }

  bool moveToClass(ChainInfo& chain) {
    if (!hasWrongClass(chain)) return false;
    auto& group = groupOf(chain);
    auto members = membersOf(chain, serves);
    auto lack = spread_.lack(members, chain.replicas);
    auto bytes = static_cast<double>(bytesOf(chain));
    auto replacesWrongOne = [&](NodeId id) {
      if (store(id).fill(bytes) > kNearlyFull || store(id).coming[0] >= kChainsComingMax)
        return false;
      auto all = with(members, id);
      auto giver = leaver(chain, all);
      return !group.has(store(giver)) && spread_.lack(without(all, giver), chain.replicas) <= lack;
    };
    return add(chain, emptiest(group.takers, chain, kSpareBytes, replacesWrongOne).node);
  }

  void evenOut(ChainInfo& chain) {
    auto members = membersOf(chain, serves);
    auto lack = spread_.lack(members, chain.replicas);
    auto bytes = static_cast<double>(bytesOf(chain));
    auto& group = groupOf(chain);
    auto evens = [&](NodeId id) {
      auto mayGive = [&](NodeId from) { return wouldEven(group, store(from), store(id), bytes); };
      bool othersWait = group.all.size() > kTakersMax && store(id).coming[0] >= kChainsComingMax;
      if (othersWait || std::ranges::none_of(members, mayGive)) return false;
      auto all = with(members, id);
      auto giver = leaver(chain, all);
      return wouldEven(group, store(giver), store(id), bytes) &&
             spread_.lack(without(all, giver), chain.replicas) <= lack;
    };
    add(chain, emptiest(group.takers, chain, kSpareBytes, evens).node);
  }

  // --- what is left to do

  void tally(const ChainInfo& chain) {
    if (atRest(chain)) return;
    auto coming = membersOf(chain, [&](auto& m) { return comes(chain, m); });
    auto bytes = coming.empty() ? bytesOf(chain) : missingAt(chain, coming[0]);
    auto why = atSource(chain);
    if (why == Obstacle::NONE && coming.empty()) {
      auto awaited = membersOf(chain, [&](auto& m) { return !serves(m) && stays(chain, m); });
      why = untaken_.count(chain.id) != 0 ? untaken_[chain.id]
            : awaited.empty()             ? Obstacle::NONE
                                          : Obstacle::OTHERS_AWAY;
    }
    bool told = false;
    auto count = [&](Work& work) {
      work.add({1, bytes, why != Obstacle::NONE, why});
      told = true;
    };
    for (auto& m : chain.members) {
      auto& s = store(m.node);
      if (s.summary.lost || s.duty == Duty::DRAINING ||
          (s.duty == Duty::FILLING && comes(chain, m)))
        count(result_.ofStore[m.node]);
    }
    if (chain.members.size() < chain.replicas) count(result_.lacking);
    if (!told && !coming.empty() && !lacks(chain)) count(result_.evening);
    if (why == Obstacle::OTHERS_AWAY) othersAway_ = true;
    if (why == Obstacle::NONE) underWay_ = true;
  }

  void tallyFilling() {
    // A store has its share when nothing more comes to it, though all chains could give.
    for (auto& [id, s] : stores_) {
      if (s.duty != Duty::FILLING || !s.summary.alive || (counted_ && !underWay_ && !othersAway_))
        continue;
      auto& work = result_.ofStore[id];
      auto mean = (hasChainsOfAll_ ? everything_ : groupOf(s.storageClass)).mean;
      work.bytes += static_cast<uint64_t>(std::max(0.0, (mean - s.fill()) * s.capacity));
      if (work.chains == 0 && othersAway_) work.why = Obstacle::OTHERS_AWAY;
    }
  }

  const View& view_;
  const Spread spread_;
  const Pools& pools_;
  size_t window_, fullSearches_ = 0;
  std::map<NodeId, Store> stores_;
  std::unordered_map<uint64_t, Store*> byNumber_;
  std::array<StoreGroup, 3> groups_{
      {{StorageClass::ANY}, {StorageClass::SSD}, {StorageClass::HDD}}};
  StoreGroup& everything_ = groups_[0];
  bool hasChainsOfAll_ = false;
  std::vector<std::pair<const ChainInfo*, uint64_t>> resting_;  // chains at rest, and their bytes
  std::vector<ChainInfo> chains_;                               // the others
  std::map<ChainId, Obstacle> untaken_;  // they need a member, and no store can be one
  bool counted_ = true;
  bool underWay_ = false, othersAway_ = false;  // of some chain
  Healing result_;
  std::vector<Pass> passes_ = makePasses();
  size_t pass_ = 0, work_ = 0;
};

}  // namespace

Healing heal(const View& view, const StoreSummaries& stores, const Pools& pools) {
  Healer healer(view, stores, pools);
  while (healer.advance() != 0) continue;
  return healer.result();
}

Task<Healing> healInSlices(const View& view, const StoreSummaries& stores, const Pools& pools,
                           WorkBudget& budget) {
  co_await budget.spend(view.chains.size());
  Healer healer(view, stores, pools);
  for (auto work = view.chains.size() + 1; work != 0; work = healer.advance()) {
    if (budget.exhausts(work)) co_await budget.pause();
  }
  co_return healer.result();
}

}  // namespace dfs
