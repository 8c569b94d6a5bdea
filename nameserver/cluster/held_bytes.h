#pragma once
// How many bytes a store holds of each chain. This value type is a sorted array, because each plan
// and report of the leader copies the values of all stores.

#include "common/base/ids.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace dfs {

class HeldBytes {
 public:
  using Entry = std::pair<ChainId, uint64_t>;

  uint64_t& operator[](ChainId chain) {
    auto found = std::ranges::lower_bound(entries_, chain, {}, &Entry::first);
    if (found == entries_.end() || found->first != chain)
      found = entries_.insert(found, {chain, 0});
    return found->second;
  }
  uint64_t of(ChainId chain) const {  // Returns 0 if the chain is not listed.
    auto found = std::ranges::lower_bound(entries_, chain, {}, &Entry::first);
    return found == entries_.end() || found->first != chain ? 0 : found->second;
  }
  uint64_t total() const {
    uint64_t sum = 0;
    for (auto& entry : entries_) sum += entry.second;
    return sum;
  }

  void clear() { entries_.clear(); }
  auto begin() const { return entries_.begin(); }
  auto end() const { return entries_.end(); }

 private:
  std::vector<Entry> entries_;
};

}  // namespace dfs
