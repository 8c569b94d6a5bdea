#pragma once
// The cluster's clock (O4). It is the median of the members' clocks, so that no single wrong clock
// dates files or expires history.
//
// Followers extrapolate the time that the leader tells them. A new leader continues from there, and
// adjusts the time only as far as needed to lie between the two middle clocks that it hears. So if
// there are two clocks that disagree, the old leader's time continues.
//
// Thread: the loop's. Owner: RaftReplicator.
// Invariants:
//   1. If no other clock is heard, this is the machine's own clock.
//   2. Otherwise the clock never goes back, but runs at half speed instead. The exception is a
//      clock that is over a minute ahead, which means that most clocks had been wrong.

#include "common/base/env.h"
#include "nameserver/raft/configuration.h"

#include <map>

namespace dfs {

class GroupClock final : public Clock {
 public:
  explicit GroupClock(Clock& own) : own_(own) {}
  KJ_DISALLOW_COPY(GroupClock);

  void follow(const Time& leaders);
  void notBefore(const Time& time);  // Takes the time of a command that was applied.
  void hear(MemberId member, const Time& itsClock);

  kj::Timer& timer() override { return own_.timer(); }
  uint64_t bootMs() override { return own_.bootMs(); }
  Time wallTime() override;  // REQUIRES: this member leads

 private:
  struct Reading {
    int64_t ns = 0;    // since 1970
    int64_t atNs = 0;  // The timer's value when the reading was taken.
    int64_t continuedTo(int64_t nowNs) const { return ns + (nowNs - atNs); }
  };
  int64_t timerNs();

  Clock& own_;
  Reading last_;  // If its `ns` is 0, nothing is known.
  std::map<MemberId, Reading> others_;
};

}  // namespace dfs
