#pragma once
// Token buckets for this client's shares of the load limits. Work is charged when it is done, so a
// bucket can be in debt; the users of the Vfs choose where to wait for that (docs/design/load.md).
//
// Thread: the loop's. Owner: Session; the timer outlives it.
// Invariant: waitMs() is at most kDebtMsMax. A larger debt is forgiven.

#include "common/base/load_limit.h"

#include <kj/timer.h>

namespace dfs {

class LoadThrottle {
 public:
  static constexpr uint64_t kBurstMs = 500;  // A bucket saves up unused rate for this long.
  static constexpr uint64_t kDebtMsMax = 30'000;

  explicit LoadThrottle(kj::Timer& timer) : timer_(timer) {}

  void setShares(const LoadShares& shares);
  // New buckets start empty, and the others keep their debt.
  bool empty() const { return buckets_.empty(); }
  void charge(uint32_t uid, const LoadCounts& counts);  // Charges both the user and the machine.
  LoadShares takeUsed(uint64_t windowMs);
  // Returns the rates used since the last call, which was `windowMs` ago. A debt counts as used
  // while it is being paid.

  // These two consider only the kinds of load whose field in `kinds` is not 0.
  bool limits(uint32_t uid, const LoadCounts& kinds) const;
  uint64_t waitMs(uint32_t uid, const LoadCounts& kinds) const;
  // Returns the time until the present debt is paid.

 private:
  struct Bucket {
    double perSec = 0;  // Zero means unlimited.
    double debt = 0;    // The debt at `since`. It is negative if the bucket has savings.
    double unreported = 0;
    kj::TimePoint since = kj::origin<kj::TimePoint>();

    double debtAt(kj::TimePoint now) const;
    void advance(kj::TimePoint now);
    void add(double amount);
  };

  kj::Timer& timer_;
  std::map<uint32_t, std::array<Bucket, 3>> buckets_;  // Keyed and indexed as in LoadShares.
};

}  // namespace dfs
