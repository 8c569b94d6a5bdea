#pragma once
// The client traffic of all stores, and its graphs in SVG.
//
// Thread: any; values only.

#include "tools/gateway/page/html.h"

namespace dfs::page {

inline constexpr uint64_t kTrafficSpanSec = 3600;
inline constexpr uint64_t kTrafficStepSec = 5;
inline constexpr uint64_t kTrafficGapSec = 12;
// Samples that are farther apart are not connected by a line.

struct Flow {
  // The traffic in one direction, over one interval.
  uint64_t bytesPerSec = 0, requests = 0, totalUs = 0;

  std::optional<double> latencyMs() const;  // Returns the mean, or nothing without requests.
};

struct TrafficSample {
  uint64_t ageSec = 0;  // At most kTrafficSpanSec.
  Flow read = {}, write = {};
};

Html trafficGraphs(const std::vector<TrafficSample>& oldestFirst);

}  // namespace dfs::page
