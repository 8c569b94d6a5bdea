#pragma once
// Whether a full cache takes a range that has missed, at the cost of its least recently used segment. Taking everything would leave
// nothing to hit in repeated scans of more than the cache holds. So a range must have missed three times since that segment was last used,
// unless the segment is idle anyway. Twice, as in LIRS (Jiang and Zhang 2002), also happens between two passes in random order.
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
  // now: CacheIndex::now().

 private:
  struct Miss {
    uint64_t key = 0;
    uint64_t at = 0, before = 0;  // its last two
  };

  const size_t missesMax_;
  std::vector<Miss> misses_;  // by hash; a collision forgets one
  uint64_t hitBytes_ = 0, missBytes_ = 0;
};

}  // namespace dfs::disk_cache
