#pragma once
// Decides whether a read that the stores could not satisfy has met lost data or only an outdated
// block map (C9).
//
// Thread: the loop's. Owner: one read.

#include "fuse-client/file/block_map.h"

#include <algorithm>

namespace dfs {

class ReadRetries {
 public:
  void noteMissing(std::vector<ReadSlice> slices) {
    // At least one of their blocks was absent or too short.
    failures_ = isRepeat(slices) ? failures_ + 1 : 1;
    failed_ = std::move(slices);
  }

  uint32_t failuresOf(const std::vector<ReadSlice>& slices) const {
    // How often in a row exactly these stored ranges were missing.
    return isRepeat(slices) ? failures_ : 0;
  }

 private:
  bool isRepeat(const std::vector<ReadSlice>& slices) const {
    return std::equal(slices.begin(), slices.end(), failed_.begin(), failed_.end(),
                      [](auto& a, auto& b) { return a.block == b.block && a.stored == b.stored; });
  }

  std::vector<ReadSlice> failed_;
  uint32_t failures_ = 0;
};

}  // namespace dfs
