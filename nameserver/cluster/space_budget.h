#pragma once
// Admits the moves of one plan by their effect on the receiving store and on its class (H14).
//
// Thread: the loop's. Owner: the plan. The view outlives this object, and the view's stores do not
// change meanwhile.
// Invariant: a class's space is measured as for the expiry of history, but without the stores that
// are leaving or lost.

#include "common/cluster/space_rule.h"
#include "nameserver/cluster/healing.h"

#include <functional>

namespace dfs {

class SpaceBudget {
 public:
  using BytesComing = std::function<uint64_t(NodeId)>;
  // Returns the bytes that were admitted for a store and have not arrived yet.

  SpaceBudget(const View& view, const StoreSummaries& stores, BytesComing coming);
  KJ_DISALLOW_COPY(SpaceBudget);

  void measureAt(uint8_t replicas) { replicas_ = replicas; }
  // Sets the cluster's replica count, which its chains may not have reached yet.

  struct Move {
    NodeId to;
    uint64_t bytes;
    SpaceClaim claim;
    bool isWithinClass = false;
    // A store that is of the same class and is not leaving frees as many bytes.
  };
  bool admits(const Move& move);
  void taken(NodeId to, uint64_t bytes);
  // Records an admitted move. The callback `coming` must include its bytes from here on.

  bool shortensClass(NodeId to, uint64_t bytes);
  // Returns whether these bytes would leave the store's class with less free space than background
  // work must leave.

  bool isBelowFloor(NodeId store) const;
  // Returns whether the store has so little free space that it refuses background work.

  uint64_t historyAtRisk();
  // Returns the bytes that expiry would try to free once all admitted data has arrived.

 private:
  struct Allowance {
    uint64_t bytes = 0;
    bool isExact = false;  // If false, `bytes` is a lower bound.
  };
  struct ClassSpace {
    uint64_t total, free;
  };
  StorageClass classOf(NodeId store);
  ClassSpace measure(StorageClass storageClass);

  const View& view_;
  BytesComing coming_;
  std::map<NodeId, StoreSpace> spaces_;  // Only stores that have reported and are not lost.
  uint8_t replicas_ = 0;                 // Zero means the count that the chains have.
  std::optional<bool> areClassesSeparate_;
  std::map<StorageClass, Allowance> allowances_;
};

Obstacle lackOfSpareRoom(StorageClass wanted);  // `wanted` is the class of the store to add.

}  // namespace dfs
