#pragma once
// Finds the store that suits a replica or a fragment best. Chains and stripes differ only in how
// they judge a store.
//
// Thread: the loop's. Owner: one plan. A Store has `id` and `zone`.
// Invariant: in a large cluster a search visits only some of the stores, and the next round visits
// others.

#include "nameserver/cluster/balance.h"
#include "nameserver/cluster/healing.h"

#include <algorithm>
#include <set>
#include <utility>

namespace dfs {

template <typename Store> class CandidateSearch {
 public:
  using Stores = std::vector<Store*>;
  struct Choice {
    const Store* store = nullptr;

    Obstacle why = Obstacle::NONE;
    // If there is no store, the obstacle of the one that came closest, provided that any was
    // ranked.
  };

  explicit CandidateSearch(size_t round) : window_(round) {}

  template <typename Rank, typename Check>
  Choice best(const Stores& among, Rank rankOf, Check check) {
    // rankOf(store) returns a rank, where lower is better, or nullopt to exclude the store.
    // check(store) returns the store's obstacle.
    Choice choice;
    decltype(rankOf(*among[0])) least;
    work_ += among.size() / 2;
    for (const auto* store : among) {
      auto rank = rankOf(*store);
      if (!rank || (least && *rank >= *least)) continue;
      auto why = check(*store);
      choice.why = std::max(choice.why, why);
      if (why != Obstacle::NONE) continue;
      choice.store = store;
      least = rank;
    }
    return choice;
  }

  template <typename Rank, typename Check, typename IsGood>
  Choice search(const Stores& all, Stores favourites, Rank rankOf, Check check, IsGood isGood) {
    // Searches the favourites and a sample first, and then all stores unless that has found a good
    // one. Only kFullSearchesMax searches go on to all stores.
    if (all.size() > kWindowStores) {
      Stores some;
      window_ += 1;
      some.reserve(kWindowStores + favourites.size());
      for (size_t i = 0; i < kWindowStores; ++i)
        some.push_back(all[(window_ + i * all.size() / kWindowStores) % all.size()]);
      some.insert(some.end(), favourites.begin(), favourites.end());
      auto choice = best(some, rankOf, check);
      if ((choice.store != nullptr && isGood(*choice.store)) || ++fullSearches_ > kFullSearchesMax)
        return choice;
    }
    return best(all, rankOf, check);
  }

  template <typename Order> Stores takers(Stores among, Order orderOf) {
    // Returns the stores to which optional moves are offered: the first kTakersMax in that order,
    // and up to as many again from other zones.
    work_ += among.size();
    std::erase_if(among, [](auto* store) { return !store->takes(); });
    std::ranges::stable_sort(among, {}, orderOf);
    Stores chosen;
    std::set<size_t> zones;
    for (auto* store : among) {
      bool addsZone = zones.size() < kTakersMax && zones.insert(store->zone).second;
      if (chosen.size() < kTakersMax || addsZone) chosen.push_back(store);
    }
    return chosen;
  }

  size_t takeWork() { return std::exchange(work_, 0); }
  // Returns the number of stores visited since the last call.

 private:
  size_t window_, fullSearches_ = 0, work_ = 0;
};

}  // namespace dfs
