#pragma once
// How fast each store responds, and which are outliers (H8). Both measures cost no extra call and do not depend on what clients ask:
//   response: by how much its heartbeats are late, which is a round trip plus any stall of its process;
//   disk:     how long its periodic small write with a sync takes.
//
// A store is an outlier if it repeatedly takes over kSlowMs and over kSlowFactor times the median of the others. So neither a single
// stall nor a load that slows all stores names anybody.
//
// Thread: the loop's. Values; the StoreRegistry owns the samples.

#include "common/base/ids.h"

#include <deque>
#include <map>
#include <optional>
#include <vector>

namespace dfs {

inline constexpr double kSlowMs = 100;
inline constexpr double kSlowFactor = 5;

class LatencySamples {
 public:
  struct Estimate {
    double lowMs, typicalMs, highMs;  // a store's low one is compared with the others' high ones
  };

  void noteHeartbeat(uint64_t nowMs, uint64_t incarnation);
  // A restart or an outage discards the samples.
  void noteDiskProbes(std::vector<uint32_t> us);  // the last few, in place of those before
  std::optional<Estimate> response() const;       // none: too few samples
  std::optional<Estimate> disk() const;

 private:
  uint64_t incarnation_ = 0;
  std::deque<uint64_t> heartbeatsMs_;
  std::vector<uint32_t> diskProbesUs_;  // sorted
};

struct Latency {
  std::optional<double> ms;  // none: not measured
  double othersMs = 0;       // set for an outlier
  bool outlier = false;
};

struct StoreLatency {
  Latency response, disk;
  bool slow() const { return response.outlier || disk.outlier; }
};

std::map<NodeId, StoreLatency> compareLatencies(const std::map<NodeId, LatencySamples>& stores);

}  // namespace dfs
