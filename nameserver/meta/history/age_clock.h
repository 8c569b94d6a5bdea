#pragma once
// Records the spans of the cluster's clock that no name server has seen pass, namely jumps and
// downtime. They add nothing to the age of history (P8). PERSISTED from format 8 on: see README.md.
//
// Thread: the loop's; a value. Times are as in past.h.
// Invariant: the gaps are in order, do not overlap, and end by lastReading().

#include "nameserver/meta/store.h"

namespace dfs::meta {

class AgeClock {
 public:
  explicit AgeClock(Store& store);
  RecordBytes encode() const;

  uint64_t lastReading() const { return lastReading_; }  // Returns 0 if there has been no reading.
  uint64_t uncountedAfter(uint64_t time) const;
  // Returns the total length of the gaps after `time`. It may be too high, but never too low.

  void advance(uint64_t now, uint64_t uncounted);  // `now` may be before the last reading.

 private:
  struct Gap {
    uint64_t from, to;
  };
  uint64_t lastReading_ = 0;
  std::vector<Gap> gaps_;
};

}  // namespace dfs::meta
