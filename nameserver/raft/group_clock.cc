#include "nameserver/raft/group_clock.h"

#include "common/posix/file_time.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr int64_t kClockHeardNs = 5'000'000'000;   // so long a silent member's clock still counts
constexpr int64_t kClockAgreesNs = 100'000'000;    // within the delay of a reading
constexpr int64_t kClockWrongNs = 60'000'000'000;  // see invariant 2

int64_t signedNanos(const Time& time) {
  return static_cast<int64_t>(nanosOf(time));
}

}  // namespace

int64_t GroupClock::timerNs() {
  return (own_.timer().now() - kj::origin<kj::TimePoint>()) / kj::NANOSECONDS;
}

void GroupClock::follow(const Time& leaders) {
  last_ = {signedNanos(leaders), timerNs()};
  others_.clear();
}

void GroupClock::notBefore(const Time& time) {
  auto now = timerNs();
  if (last_.ns == 0 || signedNanos(time) > last_.continuedTo(now)) last_ = {signedNanos(time), now};
}

void GroupClock::hear(MemberId member, const Time& itsClock) {
  others_[member] = {signedNanos(itsClock), timerNs()};
}

Time GroupClock::wallTime() {
  auto now = timerNs();
  auto own = signedNanos(own_.wallTime());
  std::erase_if(others_, [now](auto& other) { return now - other.second.atNs > kClockHeardNs; });
  auto ns = own;
  if (!others_.empty()) {
    std::vector<int64_t> clocks{own};
    for (auto& [member, reading] : others_) clocks.push_back(reading.continuedTo(now));
    std::sort(clocks.begin(), clocks.end());
    auto continued = last_.ns == 0 ? 0 : last_.continuedTo(now);
    ns = std::clamp(continued, clocks[(clocks.size() - 1) / 2], clocks[clocks.size() / 2]);
    if (std::abs(own - ns) < kClockAgreesNs) ns = own;
    auto slowed = last_.ns == 0 ? 0 : last_.ns + (now - last_.atNs) / 2;
    if (ns < slowed && slowed - ns < kClockWrongNs) ns = slowed;
  }
  last_ = {ns, now};
  return timeOfNanos(ns);
}

}  // namespace dfs
