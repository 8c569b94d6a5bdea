#pragma once
// Eviction in batches, for maps whose entries carry a stamp of their last use instead of a place in
// an LRU list.
//
// Thread: any.

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

namespace dfs {

template <typename Map, typename StampOf>
std::vector<typename Map::key_type> oldestKeys(const Map& map, size_t count, StampOf stampOf) {
  // Returns the keys of the `count` oldest entries, oldest first. It reads the whole map, so
  // `count` should be a fixed fraction of the map's size.
  std::vector<std::pair<uint64_t, typename Map::key_type>> all;
  all.reserve(map.size());
  for (auto& [key, value] : map) all.emplace_back(stampOf(value), key);
  auto end = all.begin() + static_cast<std::ptrdiff_t>(std::min(count, all.size()));
  std::nth_element(all.begin(), end, all.end());
  std::sort(all.begin(), end);
  std::vector<typename Map::key_type> keys;
  for (auto one = all.begin(); one != end; ++one) keys.push_back(one->second);
  return keys;
}

}  // namespace dfs
