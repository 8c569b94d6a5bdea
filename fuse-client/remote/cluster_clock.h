#pragma once
// The client's estimate of the cluster's clock. Writes are stamped with it, whatever this machine's
// own clock says.
//
// The name server sends its time with each renewal, and this machine's boot clock advances the
// estimate from there. A reply takes a while to arrive, so the estimate lags a little and is never
// ahead. It follows the least delayed reply, less what the clocks may have drifted since.
//
// Thread: the loop's. Owner: Session. Invariants:
//   1. The estimate is not ahead of the name server's clock by more than the drift between two
//      replies.
//   2. It is not behind any change that this client has been told of, and does not go back, unless
//      the name server's clock was wrong.

#include "common/base/env.h"

namespace dfs {

class ClusterClock final : public Clock {
 public:
  explicit ClusterClock(Clock& own) : own_(own) {}
  KJ_DISALLOW_COPY(ClusterClock);

  void told(const Time& now);          // Takes the time from a reply that has just arrived.
  void seenChange(const Time& ctime);  // Takes a file's ctime as the name server gave it.

  kj::Timer& timer() override { return own_.timer(); }
  uint64_t bootMs() override { return own_.bootMs(); }
  Time wallTime() override;
  // Returns this machine's own time until told() is first called.

 private:
  Clock& own_;
  bool known_ = false;
  int64_t aheadNs_ = 0;  // How far the cluster's clock is ahead of bootMs.
  uint64_t toldAtMs_ = 0;
  Time last_;
};

}  // namespace dfs
