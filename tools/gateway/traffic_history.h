#pragma once
// The cluster's throughput and latency over the last hour, from the cumulative counters of the
// stores in successive status reports.
//
// Thread: the loop's. Owner: ClusterWatch. Errors: none; an unusable report leaves a gap.
// A store's rates go by its own clock, so a late report does not distort them. A store is left out
// of the interval in which it restarts.

#include "tools/gateway/page/traffic.h"

#include <deque>
#include <map>

namespace dfs::gateway {

class TrafficHistory {
 public:
  void add(const std::string& adminStatus, uint64_t nowMs);  // `nowMs` is from a monotonic clock.
  std::vector<page::TrafficSample> samples(uint64_t nowMs) const;  // Returns the oldest first.

 private:
  struct Counters {
    uint64_t bytes, requests, totalUs;
    bool follows(const Counters& earlier) const;
    void addTo(page::Flow& flow, const Counters& earlier, uint64_t elapsedMs) const;
  };
  struct Reading {
    uint64_t incarnation, clockMs;
    Counters read, write;
    bool follows(const Reading& earlier) const;
  };
  using Readings = std::map<uint64_t, Reading>;  // By the store's id.

  static Readings readingsIn(const std::string& adminStatus);

  Readings last_;
  std::deque<std::pair<uint64_t, page::TrafficSample>> samples_;
  // Each with the time at which it was taken.
};

}  // namespace dfs::gateway
