#pragma once
// How much more may be prefetched. Prefetching that is used pays for more. Where it is not, as in random access to more than the cache
// holds, the budget runs out, and only misses pay for an occasional attempt.
//
// Thread: the loop's; a value. It counts items: files, or directory entries.

#include <algorithm>
#include <cstdint>

namespace dfs {

class PrefetchBudget {
 public:
  struct Rates {
    double itemsMax;  // also at the start
    double perHit, perMiss;
  };
  explicit PrefetchBudget(Rates rates) : rates_(rates), items_(rates.itemsMax) {}

  bool allows() const { return items_ > 0; }  // a batch of any size
  void fetched(uint64_t items) { items_ -= static_cast<double>(items); }
  void hit(uint64_t items = 1) { earn(rates_.perHit * static_cast<double>(items)); }
  void missed() { earn(rates_.perMiss); }

 private:
  void earn(double items) { items_ = std::min(items_ + items, rates_.itemsMax); }

  Rates rates_;
  double items_;
};

}  // namespace dfs
