#pragma once
// Limits how much more may be prefetched. Prefetched items that are used earn further budget. If
// they are not used, as in random access to more than the cache holds, the budget runs out, and
// only misses pay for an occasional attempt.
//
// Thread: the loop's; a value. It counts items, which are files or directory entries.

#include <algorithm>
#include <cstdint>

namespace dfs {

class PrefetchBudget {
 public:
  struct Rates {
    double itemsMax;
    double perHit, perMiss;
  };
  explicit PrefetchBudget(Rates rates) : rates_(rates), items_(rates.itemsMax) {}
  PrefetchBudget(Rates rates, double items) : rates_(rates), items_(items) {}

  bool allows() const { return items_ > 0; }  // A positive budget allows a batch of any size.
  uint64_t items() const { return allows() ? static_cast<uint64_t>(items_) : 0; }
  void fetched(uint64_t items) { items_ -= static_cast<double>(items); }
  void hit(uint64_t items = 1) { earn(rates_.perHit * static_cast<double>(items)); }
  void missed(uint64_t items = 1) { earn(rates_.perMiss * static_cast<double>(items)); }

 private:
  void earn(double items) { items_ = std::min(items_ + items, rates_.itemsMax); }

  Rates rates_;
  double items_;
};

}  // namespace dfs
