#pragma once
// Admits the moves of one plan by their effect on the receiving store and on its class (H14).
//
// Thread: the loop's. Owner: the plan; the view outlives it, and its stores do not change meanwhile.
// Invariant: a class is measured as expiry measures it, but without the stores that leave or are lost.

#include "common/cluster/space_rule.h"
#include "nameserver/cluster/healing.h"

#include <functional>

namespace dfs {

class SpaceBudget {
 public:
  using BytesComing = std::function<uint64_t(NodeId)>;  // that were admitted, and have not arrived
  SpaceBudget(const View& view, const StoreSummaries& stores, BytesComing coming);
  KJ_DISALLOW_COPY(SpaceBudget);

  void measureAt(uint8_t replicas) { replicas_ = replicas; }
  // Sets the cluster's replica count, which its chains may not have reached yet.

  struct Move {
    NodeId to;
    uint64_t bytes;
    SpaceClaim claim;
    bool isWithinClass = false;  // a store of the same class that stays gives up as much
  };
  bool admits(const Move& move);
  void taken(NodeId to, uint64_t bytes);          // which `coming` includes from now on
  bool shortensClass(NodeId to, uint64_t bytes);  // to less than background work may leave
  bool isBelowFloor(NodeId store) const;          // so that it refuses background work
  uint64_t historyAtRisk();  // bytes that expiry would try to free when all has arrived

 private:
  struct Allowance {
    uint64_t bytes = 0;
    bool isExact = false;  // otherwise at least so many
  };
  struct ClassSpace {
    uint64_t total, free;
  };
  StorageClass classOf(NodeId store);
  ClassSpace measure(StorageClass storageClass);

  const View& view_;
  BytesComing coming_;
  std::map<NodeId, StoreSpace> spaces_;  // of those that have reported, and are not lost
  uint8_t replicas_ = 0;                 // 0: as the chains have it
  std::optional<bool> areClassesSeparate_;
  std::map<StorageClass, Allowance> allowances_;
};

Obstacle lackOfSpareRoom(StorageClass wanted);  // the class of the store to add

}  // namespace dfs
