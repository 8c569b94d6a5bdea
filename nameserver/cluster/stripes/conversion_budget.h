#pragma once
// Decides whether a head may be asked to convert a block: by the space that it takes (H14), and by what it would survive (Z3).
//
// Thread: the loop's. Owner: the Cluster, for one term; what it is given outlives it.
// Invariant: what was admitted for a chain counts as taken until forget(), however soon the head is done.

#include "nameserver/cluster/space_budget.h"
#include "nameserver/cluster/stripes/stripe_layout.h"

namespace dfs {

class ConversionBudget {
 public:
  ConversionBudget(const View& view, const StoreRegistry& registry)
      : view_(view), registry_(registry) {}
  KJ_DISALLOW_COPY(ConversionBudget);

  ConversionVerdict admit(const BlockConversion& conversion);  // these three as in StripeControl
  void refund(const BlockConversion& conversion);
  void forget(ChainId chain);

 private:
  struct Debt {
    // What conversions have added to a store, less what was freed there, since it last had room to spare.
    int64_t bytes = 0;
    uint64_t heldBytes = 0, fragmentBytes = 0;  // at the last look
  };
  struct Picture {
    // Of one view, and of reports that are at most a heartbeat old.
    Picture(const View& view, const StoreRegistry& registry, SpaceBudget::BytesComing coming);
    const uint64_t version, takenMs;
    const Spread spread;
    SpaceBudget budget;
    std::map<ErasureCode, StripeLayout> layouts = {};
  };

  Picture& picture();
  void updateDebts();
  std::string redundancyObstacle(const ChainInfo& chain, const BlockConversion& conversion);
  bool fits(NodeId store, uint64_t bytes, bool growsClass);
  void count(const BlockConversion& conversion, const ConversionEffect& effect, int64_t sign);
  int64_t pendingOn(NodeId store) const;

  const View& view_;
  const StoreRegistry& registry_;
  std::optional<Picture> picture_;
  std::map<ChainId, std::map<NodeId, int64_t>> admitted_;  // bytes
  std::map<NodeId, int64_t> pending_;                      // their sums
  std::map<NodeId, Debt> debts_;
};

}  // namespace dfs
