#pragma once
// Decides whether a full cache admits a range that has missed, at the cost of its least recently
// used segment. Admitting everything would leave no hits in repeated scans of more data than the
// cache holds. So a range must have missed three times since that segment was last used, unless the
// segment is idle anyway. Two misses, as in LIRS (Jiang and Zhang 2002), are too few, because they
// also occur between two passes in random order.
//
// Thread: the loop's. Owner: SegmentStore. Nothing but speed depends on it.

#include "fuse-client/disk_cache/cache_index.h"

#include <vector>

namespace dfs::disk_cache {

class AdmissionPolicy {
 public:
  static constexpr uint32_t kIdleSec = 3600;

  explicit AdmissionPolicy(size_t missesMax) : missesMax_(missesMax) {}

  void noteHit(uint64_t bytes) { hitBytes_ += bytes; }
  bool admits(BlockRange range, const Segment& victim, uint64_t now, uint32_t nowSec);
  // `now` is a value of CacheIndex::now().

 private:
  struct Miss {
    uint64_t key = 0;
    uint64_t at = 0, before = 0;  // CacheIndex::now() at the range's last two misses.
  };

  const size_t missesMax_;
  std::vector<Miss> misses_;  // Indexed by the range's hash. A collision replaces the older entry.
  uint64_t hitBytes_ = 0, missBytes_ = 0;
};

}  // namespace dfs::disk_cache
