#pragma once
// The cluster's clock as a client knows it: writes are stamped by it, whatever this machine's own clock says.
//
// The name server tells the time with each renewal. From then on this machine's boot clock counts. An answer takes a while to
// come, so what is known lags a little and is never ahead; the least delayed answer counts, less what clocks may drift since.
//
// Thread: the loop's. Owner: Session. Invariants:
//   1. It is not ahead of the name server's clock by more than the drift between two answers.
//   2. It is not behind a change that this client has been told of, and does not go back, unless the name server's clock was wrong.

#include "common/base/env.h"

namespace dfs {

class ClusterClock final : public Clock {
 public:
  explicit ClusterClock(Clock& own) : own_(own) {}
  KJ_DISALLOW_COPY(ClusterClock);

  void told(const Time& now);          // by an answer that has just come
  void seenChange(const Time& ctime);  // of a file, as the name server gave it

  kj::Timer& timer() override { return own_.timer(); }
  uint64_t bootMs() override { return own_.bootMs(); }
  Time wallTime() override;
  // It is this machine's own time until told() is first called.

 private:
  Clock& own_;
  bool known_ = false;
  int64_t aheadNs_ = 0;  // of the cluster's clock over bootMs
  uint64_t toldAtMs_ = 0;
  Time last_;
};

}  // namespace dfs
