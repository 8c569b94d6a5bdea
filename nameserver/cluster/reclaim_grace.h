#pragma once
// Tells which freed blocks have waited kReclaimGraceMs (R4), with no memory for each block.
//
// A freed block has the timestamp of the command that freed it. Timestamps are compared only with
// each other. When kReclaimGraceMs has passed on the boot clock since a walk over the freed blocks,
// every block is due whose timestamp is no later than the newest one of that walk. So a wrong clock
// can shorten the grace period, which costs a reader a retry, but cannot keep a block from being
// deleted.
//
// Thread: the loop's. Owner: Reclaim.

#include "common/base/limits.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>

namespace dfs {

class ReclaimGrace {
 public:
  void beginWalk(uint64_t nowMs) {
    for (; !walks_.empty() && nowMs >= walks_.front().endedMs + kReclaimGraceMs; walks_.pop_front())
      dueUpTo_ = walks_.front().newest;
  }
  bool isOver(uint64_t stamp) {
    // Call this for each block of the walk.
    newest_ = std::max(newest_.value_or(0), stamp);
    return dueUpTo_ && stamp <= *dueUpTo_;
  }
  void endWalk(uint64_t nowMs) { walks_.push_back({nowMs, std::exchange(newest_, std::nullopt)}); }

 private:
  using Stamp = std::optional<uint64_t>;  // Unset if there was no block.
  struct Walk {
    uint64_t endedMs;
    Stamp newest;
  };

  std::deque<Walk> walks_;  // The walks that ended within the last kReclaimGraceMs.
  Stamp newest_, dueUpTo_;
};

}  // namespace dfs
