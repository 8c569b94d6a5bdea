#pragma once
// Tells which chains can be scanned at this instant. Each store is looked up once, however many
// chains it has.
//
// Thread: the loop's. Owner: a function, which does not keep it across a wait.

#include "nameserver/cluster/cluster_roles.h"

#include <algorithm>
#include <unordered_map>

namespace dfs {

class ScannableChains {
 public:
  explicit ScannableChains(StoreAccess& cluster) : cluster_(cluster) {}

  bool contains(const ChainInfo& chain) {
    // Returns true if the chain has serving members, and all of them are reachable.
    return chain.servingCount() != 0 && std::ranges::all_of(chain.members, [this](auto& member) {
             return member.state != MemberState::SERVING || isReachable(member.node);
           });
  }

 private:
  bool isReachable(NodeId store) {
    auto [known, isNew] = reachable_.try_emplace(store.value);
    if (isNew) known->second = cluster_.control(store) != nullptr;
    return known->second;
  }

  StoreAccess& cluster_;
  std::unordered_map<uint64_t, bool> reachable_;
};

}  // namespace dfs
