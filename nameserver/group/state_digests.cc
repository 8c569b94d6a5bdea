#include "nameserver/group/state_digests.h"

#include "common/base/checksum.h"
#include "common/storage/damaged_file.h"
#include "nameserver/meta/store.h"

namespace dfs {
namespace {

// Members of all versions must agree on these two, and on sum().
constexpr size_t kRangeBytes = 256u << 10;
constexpr size_t kRecordWeightBytes = 16;  // beside key and value
constexpr size_t kPrefetchStepBytes = 8u << 10;

}  // namespace

StateDigests::~StateDigests() noexcept(false) {
  auto gone = KJ_EXCEPTION(DISCONNECTED, "the name server stops");
  reads_.cancel(gone);
  if (waiter_) waiter_->done->reject(kj::mv(gone));
}

RangeDigest StateDigests::sum(StatePlace from, size_t bytes) {
  uint64_t digest = 0;
  for (size_t taken = 0; from.table < kKvTablesMax; from = {static_cast<uint8_t>(from.table + 1)}) {
    for (auto at = kv_.from(KvTable(from.table), meta::bytesOf(from.key)); at->valid();
         at->next()) {
      if (taken >= bytes) return {digest | 1, {from.table, meta::textOf(at->key())}};
      auto value = at->value();
      digest = checksum(value, checksum(at->key(), digest + from.table));
      taken += kRecordWeightBytes + at->key().size() + value.size();
    }
  }
  return {digest | 1, from};
}

kj::Promise<uint64_t> StateDigests::prefetch(StatePlace from) {
  lastPlace_ = from;
  return reads_.wrap<uint64_t>(readInSteps(kj::mv(from)));
}

Task<uint64_t> StateDigests::readInSteps(StatePlace from) {
  uint64_t workMs = 0;
  for (size_t read = 0; read < kRangeBytes && from.table < kKvTablesMax;
       read += kPrefetchStepBytes) {
    co_await env_.clock.timer().afterDelay(kj::MILLISECONDS);
    auto beganMs = env_.clock.bootMs();
    from = sum(kj::mv(from), kPrefetchStepBytes).end;
    workMs += env_.clock.bootMs() - beganMs;
  }
  co_return workMs;
}

kj::Promise<RangeDigest> StateDigests::digest(StatePlace from, uint64_t index) {
  if (index < applied_) return RangeDigest();
  if (waiter_) waiter_->done->fulfill({});
  auto pair = kj::newPromiseAndFulfiller<RangeDigest>();
  waiter_ = Waiter{kj::mv(from), index, kj::mv(pair.fulfiller)};
  applied(applied_);
  return kj::mv(pair.promise);
}

void StateDigests::applied(uint64_t index) {
  applied_ = index;
  if (!waiter_ || waiter_->index != index) return;
  auto waiter = *std::exchange(waiter_, std::nullopt);
  waiter.done->rejectIfThrows([&]() { waiter.done->fulfill(sum(waiter.from, kRangeBytes)); });
}

void StateDigests::outvoted(uint64_t index) {
  auto damage = kj::runCatchingExceptions([index]() {
    throwDamaged("the metadata database",
                 kj::str("it differed from that of most name servers at log entry ", index));
  });
  alarm_.raise(KJ_ASSERT_NONNULL(damage));
}

}  // namespace dfs
