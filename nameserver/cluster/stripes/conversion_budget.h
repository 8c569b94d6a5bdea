#pragma once
// Decides whether a chain's head may be asked to convert a block, based on the space that the
// conversion takes (H14) and on the failures that the block would survive afterwards (Z3).
//
// Thread: the loop's. Owner: the Cluster, for one term. The constructor's arguments outlive this
// object.
// Invariant: the space that was admitted for a chain counts as taken until forget(), however soon
// the head finishes.

#include "nameserver/cluster/space_budget.h"
#include "nameserver/cluster/stripes/stripe_layout.h"

namespace dfs {

class ConversionBudget {
 public:
  ConversionBudget(const View& view, const StoreRegistry& registry)
      : view_(view), registry_(registry) {}
  KJ_DISALLOW_COPY(ConversionBudget);

  ConversionVerdict admit(const BlockConversion& conversion);
  // This and the next two implement admitConversion(), refundConversion() and forgetConversions()
  // of StripeControl.

  void refund(const BlockConversion& conversion);
  void forget(ChainId chain);

 private:
  struct Debt {
    // The bytes that conversions have added to a store, minus those that were freed there, since
    // the store last had room to spare.
    int64_t bytes = 0;
    uint64_t heldBytes = 0, fragmentBytes = 0;  // The store's usage at the last updateDebts().
  };
  struct Picture {
    // Values that are computed from one view, and from reports that are at most a heartbeat old.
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
  std::map<ChainId, std::map<NodeId, int64_t>> admitted_;  // In bytes.
  std::map<NodeId, int64_t> pending_;                      // The sums of admitted_ by store.
  std::map<NodeId, Debt> debts_;
};

}  // namespace dfs
