#pragma once
// Gathers the figures of status and metrics that take a pass over all chains or stores. It works in
// steps, so that the leader of a large cluster can serve other calls in between.
//
// Thread: the loop's. Owner: one call; the constructor's arguments outlive it. Steps may see
// different views.

#include "common/status/cluster.h"
#include "nameserver/cluster/cluster.h"
#include "nameserver/session/sessions.h"

namespace dfs {

class ClusterSurvey {
 public:
  struct Result {
    std::vector<HealthSentence> health;  // As from Cluster::health().
    status::Chains chains;
    Space space{};  // The space of the default policy.
    uint64_t bytesReclaimable = 0;
    std::vector<status::ClassSpace> classes;

    size_t badBlocks = 0, lostBlocks = 0;
    // The blocks with a bad replica, and those of them that have no good one.

    uint64_t movingBytes = 0, mendedBlocks = 0;
  };

  ClusterSurvey(Cluster& cluster, Queries& queries, Sessions& sessions)
      : cluster_(cluster), queries_(queries), sessions_(sessions) {}

  bool step();      // Returns false if no step was left.
  Result finish();  // Takes the remaining steps at once.

 private:
  Cluster& cluster_;
  Queries& queries_;
  Sessions& sessions_;
  Result result_;
  size_t steps_ = 0;
};

}  // namespace dfs
