#include "nameserver/cluster/expiry.h"

#include "common/async/retry.h"
#include "common/async/waiting.h"
#include "common/posix/file_time.h"
#include "nameserver/meta/past_queries.h"

namespace dfs {
namespace {

constexpr uint64_t kLookMs = 2 * kBeatMs;
constexpr uint64_t kByAgeMs = 2'000;
constexpr int64_t kHourSec = 3'600;
constexpr uint64_t kShortShare = 10;  // with less than a tenth free, room is made
constexpr uint64_t kWantedShare = 8;  // until an eighth is
constexpr uint64_t kUsefulShare =
    100;  // of what is free: a smaller past is not what fills the disks
constexpr uint64_t kFreedWithinMs = 3'000;  // by the stores, once they may

}  // namespace

kj::Promise<void> Expiry::pause() {
  return env_.clock.timer().afterDelay(kLookMs * kj::MILLISECONDS);
}

Task<void> Expiry::run() {
  for (;;) {
    co_await pause();
    auto failure = co_await attempt(kj::Promise<void>(round()));
    KJ_IF_MAYBE(e, failure) {
      if (!mayRetry(*e)) kj::throwFatalException(kj::mv(*e));
    }
  }
}

Task<void> Expiry::round() {
  while (isTimeToExpire()) {
    bool any = co_await expire(0);
    if (!any) break;
    nextByAgeMs_ = 0;
  }
  if (queries_.past().sums().entries == 0) co_return;
  if (replicator_.status().full) co_await expire(UINT64_MAX);
  // Sparse and cloned files free less than they count for, so ask for more while writers wait.
  for (auto bytes = bytesLacking(); bytes != 0; bytes = kj::min(bytes, UINT64_MAX / 2) * 2) {
    co_await makeRoom(bytes);
    if (!isFull() || bytesLacking() == 0) break;
  }
}

bool Expiry::isTimeToExpire() {
  auto wall = env_.clock.wallTime();
  auto now = env_.clock.bootMs();
  auto boot = wall.sec - static_cast<int64_t>(now / 1000);
  auto jump = boot - std::exchange(bootSec_, boot).value_or(boot);
  // A clock that jumps ahead would empty the past at a stroke: there is an hour to put it right.
  if (jump > kHourSec) nextByAgeMs_ = now + kHourSec * 1000;
  if (jump < -kHourSec) nextByAgeMs_ = 0;
  if (now < nextByAgeMs_) return false;
  nextByAgeMs_ = now + kByAgeMs;
  return queries_.past().expiryIsDue(nanosOf(wall));
}

bool Expiry::isFull() {
  return cluster_.place(1).err() == Errno::NO_SPACE;
}

uint64_t Expiry::bytesLacking() {
  auto held = queries_.past().sums().bytes;
  if (held == 0) return 0;
  auto space = cluster_.space();
  if (!space.settled) return 0;
  bool isShort =
      space.bytesFree < space.bytes / kShortShare && held > space.bytesFree / kUsefulShare;
  if (isShort) return space.bytes / kWantedShare - space.bytesFree;
  // Stores of unequal size: the room that is left may lie on one alone.
  return isFull() ? std::max<uint64_t>(held / kWantedShare, kBlockBytes) : 0;
}

Task<void> Expiry::makeRoom(uint64_t bytes) {
  KJ_DEFER(freeing_ = 0);
  for (bool any = true; any && freeing_ < bytes;) {
    auto before = queries_.past().sums().bytes;
    if (before == 0) break;
    any = co_await expire(bytes - freeing_);
    freeing_ += before - std::min(before, queries_.past().sums().bytes);
  }
  // No more goes before the stores have told what this has brought.
  auto began = env_.clock.bootMs();
  auto isUnderWay = [this]() {
    return queries_.counts().reclaimBlocks != 0 || !queries_.trims(InodeId(), 1).empty();
  };
  while (isUnderWay() &&
         env_.clock.bootMs() < began + kFreedWithinMs + (isFull() ? 0 : kReclaimGraceMs))
    co_await pause();
  co_await pause();
}

Task<bool> Expiry::expire(uint64_t bytes) {
  auto command = proposer_.command();
  command->getRoot<schema::Command>().getDo().initExpire().setBytes(bytes);
  auto outcome = co_await proposer_.propose(kj::mv(command));
  co_return outcome->getRoot<schema::Outcome>().getCount() != 0;
}

uint64_t Expiry::bytesThatGiveWay() {
  return queries_.past().sums().bytes + freeing_;
}

std::vector<HealthSentence> Expiry::health() {
  auto crowded = timeOfNanos(queries_.past().sums().crowded).sec;
  if (crowded == 0 || std::abs(env_.clock.wallTime().sec - crowded) > 24 * kHourSec) return {};
  return {{false, "PAST_CUT_SHORT",
           "deleted files and old versions were dropped early, for lack of space",
           "history does not reach as far back as `dfs keep` says",
           "the oldest are dropped whenever less than a tenth of the space is free; this notice "
           "stays for a day",
           "add a store, or keep less: `dfs keep DIR --days N`", 0, true, crowded}};
}

}  // namespace dfs
