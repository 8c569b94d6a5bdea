#pragma once
// Measures how fast each store responds, and finds the outliers (H8). Both measures cost no extra
// call and do not depend on clients' requests:
//   - `response` is how late the store's heartbeats are, which is a round trip plus any stall of
//     its process.
//   - `disk` is how long the store's periodic small write and sync take.
//
// A store is an outlier if it repeatedly takes over kSlowMs and over kSlowFactor times the median
// of the others. So neither a single stall nor a load that slows all stores makes an outlier.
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
    double lowMs, typicalMs, highMs;  // A store's lowMs is compared with the other stores' highMs.
  };

  void noteHeartbeat(uint64_t nowMs, uint64_t incarnation);
  // Discards the earlier samples if the store has restarted or had an outage.
  void noteDiskProbes(std::vector<uint32_t> us);  // Replaces the samples by these latest ones.
  std::optional<Estimate> response() const;       // Returns nothing if there are too few samples.
  std::optional<Estimate> disk() const;

 private:
  uint64_t incarnation_ = 0;
  std::deque<uint64_t> heartbeatsMs_;
  std::vector<uint32_t> diskProbesUs_;  // sorted
};

struct Latency {
  std::optional<double> ms;  // Unset if the latency was not measured.
  double othersMs = 0;       // The median of the other stores. It is set for an outlier.
  bool outlier = false;
};

struct StoreLatency {
  Latency response, disk;
  bool slow() const { return response.outlier || disk.outlier; }
};

std::map<NodeId, StoreLatency> compareLatencies(const std::map<NodeId, LatencySamples>& stores);

}  // namespace dfs
