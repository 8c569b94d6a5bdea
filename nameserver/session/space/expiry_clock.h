#pragma once
// Measures on the leader how much of the cluster's time has really passed, so that a jump of the
// clock expires no history (P8). Also decides when an `expire` command is due.
//
// Thread: the loop's. Owner: Expiry, for one term.

#include "common/base/clock_watch.h"
#include "nameserver/meta/queries.h"

namespace dfs {

class ExpiryClock {
 public:
  ExpiryClock(Clock& clock, Queries& queries);
  KJ_DISALLOW_COPY(ExpiryClock);

  struct Reading {
    uint64_t wallNs = 0, bootMs = 0;
    uint64_t uncountedNs = 0;  // as in schema::Expire
  };
  Reading read();
  bool isDue(const Reading& now);
  // Returns whether something has expired, or the reading must be recorded.
  void recorded(const Reading& reading) { last_ = reading; }

 private:
  uint64_t expectedNs(const Reading& now) const;

  Clock& clock_;
  Queries& queries_;
  ClockWatch watch_;
  const uint64_t beganMs_;
  Reading last_;
};

}  // namespace dfs
