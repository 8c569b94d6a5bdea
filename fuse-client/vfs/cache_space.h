#pragma once
// How much of its disk a cache leaves free, and which files it gives up for that (M15). Cached data
// can be fetched again, so the cache must give way before anything else on that disk suffers. These
// are pure functions.

#include "common/cluster/space_rule.h"
#include "common/storage/disk_shares.h"

#include <algorithm>
#include <string_view>

namespace dfs::disk_cache {

constexpr uint64_t bytesToLeaveFree(uint64_t diskBytes) {
  // By default a kubelet evicts pods when less than 15 % is free. A store stops its background
  // work, and soon expires history, at an eighth above its floor. The margin gives the cache time
  // to shrink.
  uint64_t forPods = diskBytes / 100 * 15;
  uint64_t forStores = diskBytes / kBackgroundShare + storeFloorOf(diskBytes);
  return std::max(forPods, forStores) + diskBytes / 20;
}

constexpr bool isSegmentFile(std::string_view name) {
  return name.ends_with(".seg");
}

}  // namespace dfs::disk_cache
