#pragma once
// The figures of status and metrics that take a pass over all chains or stores. They are gathered in
// steps, so that the leader of a large cluster can serve other calls in between.
//
// Thread: the loop's. Owner: one call; what it is given outlives it. Steps may see different views.

#include "common/status/cluster.h"
#include "nameserver/cluster/cluster.h"
#include "nameserver/session/sessions.h"

namespace dfs {

class ClusterSurvey {
 public:
  struct Result {
    std::vector<HealthSentence> health;  // as Cluster::health()
    status::Chains chains;
    Space space{};  // of the default policy
    uint64_t bytesReclaimable = 0;
    std::vector<status::ClassSpace> classes;
    size_t badBlocks = 0, lostBlocks = 0;  // with a bad replica; of these, without a good one
    uint64_t movingBytes = 0, mendedBlocks = 0;
  };

  ClusterSurvey(Cluster& cluster, Queries& queries, Sessions& sessions)
      : cluster_(cluster), queries_(queries), sessions_(sessions) {}

  bool step();      // false: none was left
  Result finish();  // takes the remaining steps at once

 private:
  Cluster& cluster_;
  Queries& queries_;
  Sessions& sessions_;
  Result result_;
  size_t steps_ = 0;
};

}  // namespace dfs
