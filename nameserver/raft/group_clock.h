#pragma once
// The cluster's clock (O4): the median of the members' clocks, so that no single wrong one dates files or expires history.
//
// Followers continue the time that the leader tells them. A leader goes on from there, and moves only as far as it must to lie between
// the two middle clocks that it hears. So with two clocks that disagree, the old leader's time is continued.
//
// Thread: the loop's. Owner: RaftReplicator.
// Invariants:
//   1. With no other clock to hear, it is this machine's clock.
//   2. Otherwise it never goes back but runs at half speed, unless it was over a minute ahead: then most clocks had been wrong.

#include "common/base/env.h"
#include "nameserver/raft/configuration.h"

#include <map>

namespace dfs {

class GroupClock final : public Clock {
 public:
  explicit GroupClock(Clock& own) : own_(own) {}
  KJ_DISALLOW_COPY(GroupClock);

  void follow(const Time& leaders);
  void notBefore(const Time& time);  // of a command that was applied
  void hear(MemberId member, const Time& itsClock);

  kj::Timer& timer() override { return own_.timer(); }
  uint64_t bootMs() override { return own_.bootMs(); }
  Time wallTime() override;  // REQUIRES: this member leads

 private:
  struct Reading {
    int64_t ns = 0;    // since 1970
    int64_t atNs = 0;  // of the timer
    int64_t continuedTo(int64_t nowNs) const { return ns + (nowNs - atNs); }
  };
  int64_t timerNs();

  Clock& own_;
  Reading last_;  // ns 0: nothing is known
  std::map<MemberId, Reading> others_;
};

}  // namespace dfs
