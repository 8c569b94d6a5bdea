#pragma once
// What decisions about chains need to know of a store beside the view: a value, taken from the
// StoreRegistry at one instant.

#include "common/cluster/view.h"
#include "nameserver/cluster/held_bytes.h"
#include "nameserver/cluster/store_space.h"
#include "nameserver/cluster/suspicion.h"

#include <memory>

namespace dfs {

struct StoreSummary {
  bool alive = false;
  bool gone = false;                      // neither: in doubt
  bool lost = false;                      // away for so long that its copies are made anew
  bool counted = false;                   // `held` is known
  uint64_t room = 0;                      // bytes that it can still take
  HeldBytes held = {};
  std::set<ChainId> bad = {};             // chains of which it has a bad copy
  std::map<NodeId, bool> apart = {};
  // Stores that it does not reach, or they it; whether for as long as makes a store lost.
  Suspicion suspicion = {};
  std::shared_ptr<const FragmentBytes> fragments = {};  // null: not known
  uint64_t fragmentBytes = 0;                           // their sum; not in `held`
  std::shared_ptr<const StripeReports> stripes = {};    // of the chains that it heads, or null
  int64_t fragmentBytesComing = 0;  // less those that leave; set from a plan of the stripes
  bool isUnverified = false;        // it may have bad copies in any chain (H13)
  StoreSpace space = {};            // all zeros: not known
  bool isMaintained = false;        // it may be stopped at any moment (H3)

  uint64_t heldOf(ChainId chain) const { return held.of(chain); }
  bool hasSoundCopyOf(ChainId chain) const {
    // If it serves that chain. Another member may be dropped only for the sake of such copies (H2).
    return alive && !isUnverified && !bad.contains(chain);
  }
};
using StoreSummaries = std::map<NodeId, StoreSummary>;  // of every node of the view

template <typename Stores> uint64_t bytesOf(const ChainInfo& chain, const Stores& stores) {
  // stores: StoreSummaries, or another map from a NodeId to its summary.
  uint64_t most = 0;
  for (auto& m : chain.members) {
    const StoreSummary& store = stores.at(m.node);
    most = std::max(most, store.heldOf(chain.id));
  }
  return most;
}

}  // namespace dfs
