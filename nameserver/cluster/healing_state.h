#pragma once
// The stores and chains as one plan of healing.h sees them, that is, as they will be when all moves
// under way have finished.
//
// Thread: the loop's. Owner: the plan. The view and the summaries outlive this object.

#include "nameserver/cluster/balance.h"
#include "nameserver/cluster/space_budget.h"
#include "nameserver/cluster/spread.h"

namespace dfs {

inline bool isServing(const ChainMember& m) {
  return m.state == MemberState::SERVING;
}

template <typename Is> std::vector<NodeId> membersOf(const ChainInfo& chain, Is is) {
  std::vector<NodeId> nodes;
  for (const auto& m : chain.members) {
    if (is(m)) nodes.push_back(m.node);
  }
  return nodes;
}

inline bool lacksReplicas(const ChainInfo& chain) {
  return chain.servingCount() < chain.replicas;
}

struct ChainStore {
  NodeId id;
  const StoreSummary& summary;
  Duty duty;
  StorageClass storageClass;  // SSD or HDD
  size_t zone;
  double capacity = static_cast<double>(summary.held.total() + summary.fragmentBytes +
                                        summary.room + 1);  // bytes
  uint64_t load = std::max<int64_t>(
      0, static_cast<int64_t>(summary.fragmentBytes) + summary.fragmentBytesComing);
  uint64_t places = 0;
  std::array<uint64_t, 2> fairPlaces = {};
  // The mean of `places` over all stores ([0]) and over this store's class ([1]). Each is replaced
  // by the mean within this store's zone if that is less.

  uint64_t comingBytes = std::max<int64_t>(0, summary.fragmentBytesComing);
  std::array<size_t, 2> coming = {};
  // The numbers of incoming chains that do not lack a replica ([0]), and that do ([1]).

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
  // The stores among which the chains of one class are balanced.
  StorageClass storageClass;
  std::vector<ChainStore*> all = {}, takers = {};
  double mean = 0;  // The used fraction of the stores' combined capacity.

  bool has(const ChainStore& s) const { return isEverything() || s.storageClass == storageClass; }
  bool isEverything() const { return storageClass == StorageClass::ANY; }
  bool wants(const ChainStore& s) const {
    return s.takes() && (s.duty == Duty::FILLING || s.fill() < mean - kUneven);
  }
  bool overfull(const ChainStore& s) const { return s.full() || s.fill() > mean + kUneven; }
};

class HealingState {
 public:
  HealingState(const View& view, const StoreSummaries& summaries);
  KJ_DISALLOW_COPY(HealingState);

  const Spread& spread() const { return spread_; }
  SpaceBudget& budget() { return budget_; }
  SpaceClaim claimOf(const ChainInfo& chain, NodeId target) const {
    return claimOfResync(view_, chain, target);
  }
  bool isCounted() const { return isCounted_; }
  // Returns whether every live store has reported how much it holds.

  ChainStore& store(NodeId node) { return *byNumber_.at(node.value); }
  std::array<StoreGroup, 3>& groups() { return groups_; }
  StoreGroup& everything() { return groups_[0]; }
  StoreGroup& groupOf(StorageClass storageClass) {
    return groups_.at(static_cast<size_t>(storageClass));
  }
  StoreGroup& groupOf(const ChainInfo& chain);
  // Returns everything() if the chain's class has no store.

  bool hasWrongClass(const ChainInfo& chain);
  uint64_t bytesOf(const ChainInfo& chain);
  uint64_t missingAt(const ChainInfo& chain, NodeId node);
  bool hopeless(const ChainInfo& chain, const ChainMember& m);
  // Returns whether the member is not serving, and cannot be expected to finish a resync.
  bool stays(const ChainInfo& chain, const ChainMember& m);
  bool comes(const ChainInfo& chain, const ChainMember& m);
  Obstacle atSource(const ChainInfo& chain);
  bool atRest(const ChainInfo& chain);

  void enter(const ChainInfo& chain, const ChainMember& m);
  void leave(const ChainInfo& chain, NodeId node);
  void findMeans(StoreGroup& group);

 private:
  bool badAt(const ChainInfo& chain, NodeId node);

  const View& view_;
  const Spread spread_;
  SpaceBudget budget_;
  std::map<NodeId, ChainStore> stores_;
  std::unordered_map<uint64_t, ChainStore*> byNumber_;
  std::array<StoreGroup, 3> groups_{
      {{StorageClass::ANY}, {StorageClass::SSD}, {StorageClass::HDD}}};
  bool isCounted_ = true;
};

}  // namespace dfs
