#include "nameserver/session/space/expiry.h"

#include "common/async/retry.h"
#include "common/async/waiting.h"
#include "common/cluster/space_rule.h"
#include "common/cluster/versions.h"
#include "common/posix/file_time.h"
#include "nameserver/meta/history/past_queries.h"
#include "nameserver/meta/policy_records.h"
#include "nameserver/meta/quotas/quota.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kLookMs = 2 * kBeatMs;
constexpr uint64_t kByAgeMs = 2'000;
constexpr int64_t kHourSec = 3'600;
constexpr uint64_t kUsefulShare =
    100;  // of what is free: a smaller past is not what fills the disks
constexpr uint64_t kFreedWithinMs = 3'000;  // by the stores, once they may
// So little history goes only if writers would fail otherwise.
constexpr uint64_t kSparedBytes = 1U << 20, kSparedMetadataBytes = 256U << 10;
constexpr uint64_t kEntriesMeasuredPerMs = 4;  // on average, while no disk is full

StorageClass otherClass(StorageClass storageClass) {
  return storageClass == StorageClass::SSD ? StorageClass::HDD : StorageClass::SSD;
}

}  // namespace

kj::Promise<void> Expiry::pause() {
  return env_.clock.sleep(kLookMs);
}

kj::Promise<void> Expiry::yield() {
  return env_.clock.timer().afterDelay(kj::MILLISECONDS);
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
  co_await expireByAge();
  if (queries_.past().sums().entries == 0) co_return;
  co_await limitMetadata();
  auto classes = cluster_.separateClasses();
  for (auto storageClass : {StorageClass::SSD, StorageClass::HDD}) {
    if (std::ranges::count(classes, storageClass) == 0) historyOn(storageClass).forget();
  }
  for (auto storageClass : classes) co_await relieve(storageClass);
}

Task<void> Expiry::relieve(StorageClass storageClass) {
  if (storageClass != StorageClass::ANY) {
    auto space = cluster_.classSpace(storageClass);
    if (space.bytesFree >= space.bytes / kExpiryShare && !isFull(storageClass))
      co_return historyOn(storageClass).forget();
    co_await historyOn(storageClass).refresh();
  }
  bool suffices = co_await removedDataSuffices(storageClass);
  if (suffices) co_return;
  // Sparse and cloned files free less than they count for, so ask for more while writers wait.
  for (auto bytes = bytesLacking(storageClass); bytes != 0;
       bytes = kj::min(bytes, UINT64_MAX / 2) * 2) {
    bool tried = co_await makeRoom(storageClass, bytes);
    co_await expireByAge();
    if (!tried || !isFull(storageClass) || bytesLacking(storageClass) == 0) break;
  }
}

Task<void> Expiry::expireByAge() {
  if (env_.clock.bootMs() < nextByAgeMs_) co_return;
  nextByAgeMs_ = env_.clock.bootMs() + kByAgeMs;
  for (auto now = clock_.read(); clock_.isDue(now); now = clock_.read()) {
    bool any = co_await expire(now, 0, {});
    if (!any) break;
  }
}

Task<void> Expiry::limitMetadata() {
  auto store = queries_.store();
  auto sums = store.past();
  bool diskIsFull = replicator_.status().full;
  bool mayHaveGrown = sums.last != measuredUpTo_ && meta::hasQuotas(store);
  if (!diskIsFull && (!mayHaveGrown || env_.clock.bootMs() < nextMeasureMs_)) co_return;
  auto shares = co_await measure(HistoryCost::METADATA);
  auto cuts =
      diskIsFull ? takeFromLargest(shares, totalOf(shares) / kBackgroundShare, kSparedMetadataBytes)
                 : excessOverQuotas(queries_.store(), shares);
  co_await dropShares(HistoryCost::METADATA, kj::mv(cuts));
  measuredUpTo_ = sums.last;
  nextMeasureMs_ = env_.clock.bootMs() + sums.entries / kEntriesMeasuredPerMs;
  // A store may be on the same disk.
  if (diskIsFull && sums.bytes > kSparedBytes) co_await makeRoom(StorageClass::ANY, sums.bytes / 2);
}

bool Expiry::isFreeing() {
  return queries_.counts().reclaimBlocks != 0 || !queries_.trims(InodeId(), 1).empty();
}

ClassHistory& Expiry::historyOn(StorageClass storageClass) {
  return storageClass == StorageClass::SSD ? onSsds_ : onHdds_;
}

uint64_t Expiry::bytesHeld(StorageClass storageClass) {
  if (storageClass == StorageClass::ANY) return queries_.past().sums().bytes;
  return historyOn(storageClass).bytes();
}

bool Expiry::isFull(StorageClass storageClass) {
  if (!cluster_.isFull(storageClass)) return false;
  if (storageClass == StorageClass::ANY) return true;
  auto store = queries_.store();
  auto namesIt = [storageClass](auto policy) { return policy.storageClass == storageClass; };
  auto ssds = cluster_.classSpace(StorageClass::SSD);
  bool cannotSpill =
      cluster_.view().reservesSsds && ssds.bytesFree <= ssds.bytes / kBackgroundShare;
  return std::ranges::any_of(meta::policiesInUse(store), namesIt) || cannotSpill ||
         cluster_.isFull(otherClass(storageClass));
}

uint64_t Expiry::bytesLacking(StorageClass storageClass, uint64_t bytesExpected) {
  auto held = bytesHeld(storageClass);
  if (held == 0) return 0;
  auto space = cluster_.classSpace(storageClass);
  if (!space.settled) return 0;
  space.bytesFree += bytesExpected;
  bool isShort =
      space.bytesFree < space.bytes / kExpiryShare && held > space.bytesFree / kUsefulShare;
  if (isShort) return space.bytes / kBackgroundShare - space.bytesFree;
  // Stores of unequal size: the room that is left may lie on one alone.
  if (bytesExpected != 0 || !isFull(storageClass)) return 0;
  return std::max<uint64_t>(held / kBackgroundShare, kBlockBytes);
}

Task<bool> Expiry::removedDataSuffices(StorageClass storageClass) {
  // Otherwise one user's truncations would push out the history of others. The estimate may be far
  // too high, so blocked writers do not wait for it long.
  if (bytesLacking(storageClass) == 0) co_return true;
  auto removed = bytesOfRemoved_() + cluster_.classSpace(storageClass).bytesJustDeleted;
  if (bytesLacking(storageClass, removed) != 0) co_return false;
  auto untilMs = env_.clock.bootMs() + kFreedWithinMs;
  while (isFull(storageClass) && env_.clock.bootMs() < untilMs) co_await env_.clock.sleep(kBeatMs);
  co_return !isFull(storageClass);
}

Task<bool> Expiry::makeRoom(StorageClass storageClass, uint64_t bytes) {
  bool isOfClass = storageClass != StorageClass::ANY;
  bytesBeforeFreeing_ = {{StorageClass::ANY, queries_.past().sums().bytes},
                         {storageClass, bytesHeld(storageClass)}};
  KJ_DEFER(bytesBeforeFreeing_.clear());
  auto shares = isOfClass ? historyOn(storageClass).shares() : HistoryShares();
  if (!isOfClass) shares = co_await measure(HistoryCost::DATA);
  auto cuts = takeFromLargest(shares, bytes, kSparedBytes);
  if (cuts.empty() && isFull(storageClass) && !isFreeing())
    cuts = takeFromLargest(shares, bytes, 0);
  if (isOfClass && cuts.empty()) co_return false;  // the other class need not wait
  co_await dropShares(HistoryCost::DATA, kj::mv(cuts), storageClass);
  if (isOfClass) {
    historyOn(storageClass).forget();
    co_await historyOn(storageClass).refresh();
  }
  // No more goes before the stores have told what this has brought.
  auto began = env_.clock.bootMs();
  auto isAnyFull = [&]() {
    return isFull(storageClass) || (isOfClass && isFull(otherClass(storageClass)));
  };
  while (isFreeing() &&
         env_.clock.bootMs() < began + kFreedWithinMs + (isAnyFull() ? 0 : kReclaimGraceMs))
    co_await pause();
  co_await pause();
  co_return true;
}

Task<HistoryShares> Expiry::measure(HistoryCost cost) {
  HistoryShares shares;
  for (bool inGrace : {true, false}) {
    for (HistoryScan scan(queries_.store(), cost, inGrace); !scan.done();) {
      for (auto& entry : scan.next(queries_.store(), cluster_.view()))
        shares[entry.consumer] += entry.bytes;
      co_await yield();
    }
  }
  co_return kj::mv(shares);
}

Task<void> Expiry::dropShares(HistoryCost cost, HistoryShares cuts, StorageClass storageClass) {
  for (bool inGrace : {true, false}) {
    HistoryScan scan(queries_.store(), cost, inGrace, storageClass);
    while (!scan.done() && totalOf(cuts) != 0) {
      std::vector<HistoryScan::Entry> chosen;
      for (auto& entry : scan.next(queries_.store(), cluster_.view())) {
        auto cut = cuts.find(entry.consumer);
        if (cut == cuts.end() || cut->second == 0) continue;
        entry.bytes = std::min(entry.bytes, cut->second);
        cut->second -= entry.bytes;
        chosen.push_back(entry);
      }
      if (!chosen.empty()) co_await expire(clock_.read(), 0, chosen);
      for (auto& entry : chosen) {
        // Thinning keeps some (P2).
        if (queries_.store().has(meta::Table::PAST_LINK, meta::key(entry.ino.value, ~entry.until)))
          cuts[entry.consumer] += entry.bytes;
      }
      co_await yield();
    }
  }
}

Task<bool> Expiry::expire(ExpiryClock::Reading now, uint64_t bytes,
                          std::vector<HistoryScan::Entry> chosen) {
  auto command = proposer_.command();
  auto root = command->getRoot<schema::Command>();
  toWire(timeOfNanos(now.wallNs), root.initTime());
  auto what = root.getDo().initExpire();
  what.setBytes(bytes);
  what.setUncountedNs(now.uncountedNs);
  if (!chosen.empty()) {
    auto ids = what.initChosen(chosen.size());
    for (unsigned i = 0; i < ids.size(); ++i) {
      ids[i].setIno(chosen[i].ino.value);
      ids[i].setUntil(chosen[i].until);
    }
  }
  auto outcome = co_await proposer_.propose(kj::mv(command));
  clock_.recorded(now);
  co_return outcome->getRoot<schema::Outcome>().getCount() != 0;
}

uint64_t Expiry::bytesThatGiveWay(StorageClass storageClass) {
  auto before = bytesBeforeFreeing_.find(storageClass);
  return std::max(bytesHeld(storageClass),
                  before == bytesBeforeFreeing_.end() ? 0 : before->second);
}

std::vector<HealthSentence> Expiry::health() {
  std::vector<HealthSentence> all;
  auto crowded = timeOfNanos(queries_.past().sums().crowded).sec;
  if (crowded == 0 || std::abs(env_.clock.wallTime().sec - crowded) > 24 * kHourSec) return all;
  all.push_back({false, "PAST_CUT_SHORT",
                 "deleted files and old versions were dropped early, for lack of space",
                 "history does not reach as far back as `dfs keep` says",
                 "that happens whenever less than a tenth of the space, or of a class, is free, or "
                 "a quota's history has too much metadata; this notice stays for a day",
                 "add a store, or keep less: `dfs keep DIR --days N`", 0, true, crowded});
  return all;
}

}  // namespace dfs
