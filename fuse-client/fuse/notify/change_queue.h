#pragma once
// Queues the changes that wait for their echo, and detects a *storm*: changes that come so fast
// that echoing them would slow their writer (I9).
//
// Thread: the loop's. Owner: Notifier. Times are the Notifier's.

#include "common/base/burst_meter.h"
#include "fuse-client/fuse/notify/watch_table.h"

#include <deque>

namespace dfs {

class ChangeQueue {
 public:
  struct Entry {
    Change change;
    ChangeStamp stamp;
  };

  bool empty() const { return entries_.empty(); }
  bool isFull() const { return bytes_ >= kBytesMax; }
  const Entry& front() const { return entries_.front(); }
  void push(Entry entry, kj::TimePoint now);
  void countUnwatched(kj::TimePoint now) { arrivals_.add(now); }
  // Counts a change that no watch wants, but which prolongs a storm.

  void pop();
  void dropAfter(ChangePosition position);  // Drops the later changes, which will be read again.

  bool isStorm(kj::TimePoint now);
  // Returns false for the rest of a storm once it has lasted two minutes, and while the queue is
  // full.

  static constexpr size_t kBytesMax = 96U << 20;

 private:
  bool isRateHigh(kj::TimePoint now) { return arrivals_.isHigh(now) || removals_.isHigh(now); }

  std::deque<Entry> entries_;
  size_t bytes_ = 0;
  BurstMeter arrivals_;
  BurstMeter removals_{32, 200 * kj::MILLISECONDS};
  // Removals have a lower threshold, because echoes would keep `rm -r` below that of `arrivals_`.

  std::optional<kj::TimePoint> stormBegan_;
};

}  // namespace dfs
