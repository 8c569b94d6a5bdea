#pragma once
// Pure functions that advance the timestamps of files (O4). All timestamps are by the cluster's
// clock, which is the name server's.

#include "common/base/ids.h"
#include "common/base/limits.h"

#include <algorithm>

namespace dfs {

inline bool farAhead(const Time& time, const Time& now) {
  // Returns whether `time` is so far ahead that a wrong clock must have set it. Correct clocks
  // differ by less.
  return time > Time{now.sec + kClockAheadSec, now.nsec};
}

inline Time laterThan(const Time& previous, const Time& given) {
  if (given > previous) return given;
  if (previous.nsec + 1 < 1'000'000'000) return {previous.sec, previous.nsec + 1};
  return {previous.sec + 1, 0};
}

inline Time timeOfChange(const Time& previous, const Time& now) {
  // Returns a time later than that of the previous change, unless that one lies far ahead. Without
  // this exception, files that are derived or copied from this file would count as newer than its
  // changes until the wrong date has come.
  return farAhead(previous, now) ? now : laterThan(previous, now);
}

inline Time steady(const Time& last, const Time& now) {
  // Keeps a clock monotonic. After a small step back the time stands still, but a clock that was
  // far ahead is corrected at once.
  return farAhead(last, now) ? now : std::max(last, now);
}

constexpr uint64_t nanosOf(const Time& time) {
  // Returns the nanoseconds since 1970, or 0 for an earlier time.
  return time.sec < 0 ? 0 : static_cast<uint64_t>(time.sec) * 1'000'000'000 + time.nsec;
}
constexpr Time timeOfNanos(uint64_t ns) {
  return {static_cast<int64_t>(ns / 1'000'000'000), static_cast<uint32_t>(ns % 1'000'000'000)};
}

}  // namespace dfs
