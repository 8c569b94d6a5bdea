#include "fuse-client/remote/cluster_clock.h"

#include "common/posix/file_time.h"

namespace dfs {
namespace {

constexpr int64_t kNsPerMs = 1'000'000;
constexpr int64_t kNsPerSec = 1'000'000'000;

int64_t nsOf(const Time& time) {
  return time.sec * kNsPerSec + time.nsec;
}

}  // namespace

void ClusterClock::told(const Time& now) {
  auto atMs = own_.bootMs();
  // A millisecond that has begun counts as over: no time given here lies ahead of what the name server gives to the next change.
  auto ahead = nsOf(now) - static_cast<int64_t>(atMs + 1) * kNsPerMs;
  bool moved = aheadNs_ - ahead > kClockAheadSec * kNsPerSec;  // no delay: it was set back
  if (known_ && !moved) {
    auto drift = static_cast<int64_t>((atMs - toldAtMs_) * kDriftPerMille) * kNsPerMs / 1000;
    ahead = std::max(ahead, aheadNs_ - drift);
  }
  known_ = true;
  aheadNs_ = ahead;
  toldAtMs_ = atMs;
}

void ClusterClock::seenChange(const Time& ctime) {
  if (!farAhead(ctime, wallTime())) last_ = std::max(last_, ctime);
}

Time ClusterClock::wallTime() {
  Time time = own_.wallTime();
  if (known_) {
    auto ns = static_cast<int64_t>(own_.bootMs()) * kNsPerMs + aheadNs_;
    time = {ns / kNsPerSec, static_cast<uint32_t>(ns % kNsPerSec)};
  }
  last_ = steady(last_, time);
  return last_;
}

}  // namespace dfs
