#pragma once
// The stores as one plan of the stripes sees them, and the choice of the best store for a position.
//
// Thread: the loop's. Owner: the plan. The view and the summaries outlive this object.
// Invariants:
//   1. No store is offered a position while it is listed for another position of the stripe.
//   2. No host that has another position is offered one either, unless the cluster has only that
//      host, or the stripe dates from such a time and there are still too few hosts.

#include "nameserver/cluster/candidate_search.h"
#include "nameserver/cluster/space_budget.h"
#include "nameserver/cluster/stripes/stripe_condition.h"
#include "nameserver/cluster/stripes/stripe_layout.h"

namespace dfs {

struct StripeStore {
  NodeId id;
  const StoreSummary& summary;
  Duty duty;
  bool isHdd;
  size_t host, zone;

  // These fields are as they will be when all moves under way have finished.
  int64_t fragmentChange = 0, replicaChange = 0;  // bytes
  uint64_t comingBytes = 0;
  size_t places = 0;
  size_t coming[2] = {};
  // The numbers of incoming positions that are not degraded ([0]), and that are ([1]).

  bool leaves() const { return summary.lost || duty == Duty::DRAINING || duty == Duty::SUPERSEDED; }
  bool takes() const { return summary.alive && !leaves() && summary.fragments != nullptr; }
  bool isFull() const { return summary.room < kBlockBytes; }
  bool isBusy(bool forDegraded) const { return coming[forDegraded] >= kChainsComingMax; }
  double fill(double moreBytes = 0) const {
    return (held + static_cast<double>(fragmentChange + replicaChange) + moreBytes) / capacity;
  }

  double held = static_cast<double>(summary.held.total() + summary.fragmentBytes);
  double capacity = held + static_cast<double>(summary.room) + 1;
};

class StripeStores {
 public:
  struct Flaws {
    // The drawbacks of a store for a position, the most serious first.
    size_t sharesHost = 0, exceedsZone = 0;
    // The number of other positions on the store's host, and the number by which its zone would
    // exceed the limit.

    bool hasWrongClass = false;
    auto operator<=>(const Flaws&) const = default;  // NOLINT(modernize-use-nullptr)
  };
  struct Slot {
    // One position, together with the other positions of its stripe.
    StripeStores& stores;
    const ChainInfo& chain;
    const Stripe& stripe;
    const StripeCondition& state;
    uint8_t position;
    const StripeLayout& layout;
    const StripeStore* target = nullptr;
    std::vector<const StripeStore*> otherTargets = {}, otherSources = {};
    bool mayShareHost = false;

    uint64_t missingAt(const StripeStore& store) const;
    Flaws flaws(const StripeStore& store) const;
    SpaceClaim claimOn(const StripeStore& store) const;
    bool collidesWith(const StripeStore& store) const;
    // Returns whether invariant 1 or 2 rules the store out, or the store accepts no fragments.

    Obstacle obstacleTo(const StripeStore& store) const;
    // Returns what keeps the store from becoming this position's next target.
  };
  using Choice = CandidateSearch<StripeStore>::Choice;

  StripeStores(const View& view, const StoreSummaries& summaries, uint64_t round);
  KJ_DISALLOW_COPY(StripeStores);

  StripeStore& at(NodeId node) { return byId_.at(node); }
  const std::vector<StripeStore*>& all() const { return all_; }
  const Spread& spread() const { return spread_; }
  SpaceBudget& budget() { return budget_; }
  const StripeLayout& layout(ErasureCode code);
  size_t hostsOf(const Stripe& stripe);  // Counts the distinct hosts of the stripe's targets.
  Slot slot(const ChainInfo& chain, const Stripe& stripe, const StripeCondition& state,
            uint8_t position);

  const StripeStore* forNewStripe(const Slot& slot);
  // This and the searches below yield a null store if none qualifies.

  Choice replacement(const Slot& slot);

  void chooseTakers();
  // Call this before the next two, once all necessary moves have been counted.

  const StripeStore* withFewerFlaws(const Slot& slot);
  const StripeStore* emptier(const Slot& slot);
  // Returns a store that is no fuller than the present target even after the move, so that nothing
  // moves back.

  size_t takeWork() { return std::exchange(work_, 0) + search_.takeWork(); }
  // Returns the number of stores that were visited since the last call.

 private:
  struct Group {
    std::vector<StripeStore*> takers;  // The emptiest stores.
    double mean = 0;
  };

  template <typename Cost> Choice search(const Slot& slot, Cost cost);

  const View& view_;
  const Spread spread_;
  SpaceBudget budget_;
  std::unordered_map<NodeId, StripeStore> byId_;
  std::vector<StripeStore*> all_;
  std::map<ErasureCode, StripeLayout> layouts_;
  Group everything_, hardDisks_;
  CandidateSearch<StripeStore> search_;
  size_t work_ = 0;
};

}  // namespace dfs
