#pragma once
// A processor of limited speed. Code still runs in no virtual time, but its machine is busy
// afterwards. What the machine sends leaves later, and it notices no message or timer meanwhile.
// Once it is idle, it handles all ready events in one go, as after epoll_wait.
//
// Thread: the simulator's. Owner: SimMachine.

#include "tests/sim/world/virtual_time.h"

#include <cstdint>

namespace dfs {

class SimCpu {
 public:
  explicit SimCpu(VirtualTime& time) : time_(time) {}

  void spend(uint64_t ns) {
    idleNs_ = idleAtNs() + ns;
    spentNs += ns;
    longestStallNs = kj::max(longestStallNs, idleNs_ - time_.nowNs());
  }
  uint64_t idleAtNs() const { return kj::max(idleNs_, time_.nowNs()); }
  kj::Promise<void> idle() {
    if (idleNs_ <= time_.nowNs()) return kj::READY_NOW;
    return time_.timer.atTime(kj::origin<kj::TimePoint>() + idleNs_ * kj::NANOSECONDS);
  }

  uint64_t spentNs = 0, longestStallNs = 0;

 private:
  VirtualTime& time_;
  uint64_t idleNs_ = 0;
};

}  // namespace dfs
