#include "nameserver/session/space/expiry_clock.h"

#include "common/posix/file_time.h"
#include "nameserver/meta/history/age_clock.h"
#include "nameserver/meta/history/past.h"

namespace dfs {
namespace {

constexpr uint64_t kNanosPerMilli = 1'000'000;
constexpr uint64_t kClockDriftNs = 2 * meta::kNanosPerSec;
// The time after a term's last reading does not count, so short terms record more often.
constexpr uint64_t kReadingEveryMsMin = 60'000, kReadingEveryMsMax = 600'000;

}  // namespace

ExpiryClock::ExpiryClock(Clock& clock, Queries& queries)
    : clock_(clock), queries_(queries), watch_(clock), beganMs_(clock.bootMs()) {
  auto store = queries_.store();
  last_ = {meta::AgeClock(store).lastReading(), beganMs_};
}

uint64_t ExpiryClock::expectedNs(const Reading& now) const {
  return last_.wallNs + (now.bootMs - last_.bootMs) * kNanosPerMilli;
}

ExpiryClock::Reading ExpiryClock::read() {
  Reading now{nanosOf(clock_.wallTime()), clock_.bootMs()};
  auto store = queries_.store();
  auto steadyNs = watch_.steadyMs() * kNanosPerMilli;
  if (last_.wallNs != 0 && meta::AgeClock(store).lastReading() != 0) {
    if (now.wallNs > expectedNs(now) + kClockDriftNs)
      now.uncountedNs = now.wallNs - expectedNs(now);
  } else if (!meta::expiryIsPlausible(store, now.wallNs, steadyNs)) {
    now.uncountedNs = now.wallNs;
  }
  return now;
}

bool ExpiryClock::isDue(const Reading& now) {
  auto store = queries_.store();
  if (store.past().entries != 0) {
    auto everyMs = std::clamp(last_.bootMs - beganMs_, kReadingEveryMsMin, kReadingEveryMsMax);
    bool jumped = now.uncountedNs != 0 || now.wallNs + kClockDriftNs < expectedNs(now);
    if (jumped || last_.wallNs == 0 || now.bootMs >= last_.bootMs + everyMs) return true;
  }
  return meta::expiryIsDue(store, now.wallNs);
}

}  // namespace dfs
