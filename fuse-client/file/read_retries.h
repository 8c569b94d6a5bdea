#pragma once
// Decides whether a read that the stores could not satisfy has met lost data or only an outdated
// block map (C9).
//
// Thread: the loop's. Owner: one read.

#include "fuse-client/file/block_map.h"
#include "fuse-client/vfs/vfs.h"

#include <algorithm>

namespace dfs {

class ReadRetries {
 public:
  void noteMissing(std::vector<ReadSlice> slices, const DataVersion& version) {
    // Records that at least one block of these slices was absent or too short.
    failures_ = isRepeat(slices) ? failures_ + 1 : 1;
    failed_ = std::move(slices);
    version_ = version;
  }

  bool isExhausted(const std::vector<ReadSlice>& slices, const DataVersion& version,
                   bool isLeased) const {
    // Returns whether exactly these ranges were missing so often in a row that they count as lost.
    auto triesMax = isLeased ? kLeasedTriesMax : version == version_ ? 1 : kChangingTriesMax;
    return isRepeat(slices) && failures_ >= triesMax;
  }

 private:
  static constexpr uint32_t kLeasedTriesMax = 3;  // Under the lease, no newer block map exists.
  // A file that keeps changing may be truncated and extended between two fetches of its block map.
  static constexpr uint32_t kChangingTriesMax = 16;

  bool isRepeat(const std::vector<ReadSlice>& slices) const {
    return std::equal(slices.begin(), slices.end(), failed_.begin(), failed_.end(),
                      [](auto& a, auto& b) { return a.block == b.block && a.stored == b.stored; });
  }

  std::vector<ReadSlice> failed_;
  DataVersion version_;
  uint32_t failures_ = 0;
};

}  // namespace dfs
