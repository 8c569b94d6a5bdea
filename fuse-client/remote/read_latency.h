#pragma once
// How long this client's reads take at each store, so that it can prefer the faster replica (H8).
//
// Thread: the loop's. Owner: StoreReader. One entry for each store ever read. Times are bootMs.
// Invariant: it only reorders replicas; a slow one is still asked if the others fail.

#include "common/base/ids.h"

#include <map>
#include <vector>

namespace dfs {

class ReadLatency {
 public:
  void record(NodeId node, uint64_t beganMs, uint64_t nowMs);

  kj::Maybe<NodeId> demoteSlow(std::vector<NodeId>& replicas, uint64_t nowMs);
  // Moves those to the end that are much slower than the fastest; one without recent reads counts as fast. Returns one of them if it
  // is due for a probe: a read that nobody waits for, by which its recovery is noticed.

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
