#pragma once
// What decisions about chains need to know of a store beyond the view. It is a value, copied from
// the StoreRegistry at one instant.

#include "common/cluster/view.h"
#include "nameserver/cluster/held_bytes.h"
#include "nameserver/cluster/store_space.h"
#include "nameserver/cluster/suspicion.h"

#include <memory>

namespace dfs {

struct StoreSummary {
  bool alive = false;
  bool gone = false;     // If neither `alive` nor `gone` is set, the store's state is in doubt.
  bool lost = false;     // The store has been down for so long that its replicas are rebuilt.
  bool counted = false;  // The store has reported `held`.
  uint64_t room = 0;     // The bytes that the store can still take.
  HeldBytes held = {};
  std::set<ChainId> bad = {};  // The chains of which the store has a bad replica.
  std::map<NodeId, bool> apart = {};
  // The stores that this store cannot reach, or that cannot reach it. The value says whether that
  // has lasted as long as it takes for a store to count as lost.

  Suspicion suspicion = {};
  std::shared_ptr<const FragmentBytes> fragments = {};  // Null if not known.
  uint64_t fragmentBytes = 0;  // The sum of `fragments`. It is not included in `held`.
  std::shared_ptr<const StripeReports> stripes = {};
  // The store's reports on the chains that it heads, or null.

  int64_t fragmentBytesComing = 0;
  // Incoming minus outgoing bytes, set from a plan of the stripes.

  bool isUnverified = false;  // The store may have bad replicas in any chain (H13).
  StoreSpace space = {};      // All zeros if not known.
  bool isMaintained = false;  // The store is in maintenance, and may be stopped at any moment (H3).

  uint64_t heldOf(ChainId chain) const { return held.of(chain); }
  bool hasSoundCopyOf(ChainId chain) const {
    // Assumes that the store serves the chain. Only sound replicas count when healing decides
    // whether another member may be dropped (H2).
    return alive && !isUnverified && !bad.contains(chain);
  }
};
using StoreSummaries = std::map<NodeId, StoreSummary>;  // Has every store of the view.

template <typename Stores> uint64_t bytesOf(const ChainInfo& chain, const Stores& stores) {
  // `stores` is StoreSummaries, or another map from a NodeId to its summary.
  uint64_t most = 0;
  for (auto& m : chain.members) {
    const StoreSummary& store = stores.at(m.node);
    most = std::max(most, store.heldOf(chain.id));
  }
  return most;
}

}  // namespace dfs
