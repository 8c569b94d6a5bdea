#pragma once
// Tracks how long this client's reads take at each store, so that it can prefer the faster replica
// (H8).
//
// Thread: the loop's. Owner: StoreReader. It keeps one entry for each store ever read. Times are
// bootMs.
// Invariant: it only reorders replicas; a slow one is still asked if the others fail.

#include "common/base/ids.h"

#include <map>
#include <vector>

namespace dfs {

class ReadLatency {
 public:
  void record(NodeId node, uint64_t beganMs, uint64_t nowMs);

  kj::Maybe<NodeId> demoteSlow(std::vector<NodeId>& replicas, uint64_t nowMs);
  // Moves the replicas that are much slower than the fastest to the end. A replica without recent
  // reads counts as fast. Returns a slow replica that is due for a probe, if there is one. A probe
  // is a read that nobody waits for, and detects that the store has recovered.

 private:
  struct Store {
    double meanMs = 0;  // exponentially weighted
    uint64_t validUntilMs = 0;
    uint64_t nextProbeMs = 0;
  };
  double meanMs(NodeId node, uint64_t nowMs) const;

  std::map<NodeId, Store> stores_;
};

}  // namespace dfs
