#pragma once
// How the times of files move (O4): all of them are the cluster's clock, which is the name server's. Pure functions.

#include "common/base/ids.h"
#include "common/base/limits.h"

#include <algorithm>

namespace dfs {

inline bool farAhead(const Time& time, const Time& now) {
  // So far that a clock gave it which was wrong then: clocks that are right differ by less.
  return time > Time{now.sec + kClockAheadSec, now.nsec};
}

inline Time laterThan(const Time& previous, const Time& given) {
  if (given > previous) return given;
  if (previous.nsec + 1 < 1'000'000'000) return {previous.sec, previous.nsec + 1};
  return {previous.sec + 1, 0};
}

inline Time timeOfChange(const Time& previous, const Time& now) {
  // Later than the change before, but for one that lies far ahead: else what is made from this file, and copies of it, would count
  // as newer than its changes until that day has come.
  return farAhead(previous, now) ? now : laterThan(previous, now);
}

inline Time steady(const Time& last, const Time& now) {
  // A clock that is set back a little stands still meanwhile; one that was wrong is right again at once.
  return farAhead(last, now) ? now : std::max(last, now);
}

constexpr uint64_t nanosOf(const Time& time) {
  // Since 1970; 0 before.
  return time.sec < 0 ? 0 : static_cast<uint64_t>(time.sec) * 1'000'000'000 + time.nsec;
}
constexpr Time timeOfNanos(uint64_t ns) {
  return {static_cast<int64_t>(ns / 1'000'000'000), static_cast<uint32_t>(ns % 1'000'000'000)};
}

}  // namespace dfs
