#pragma once
// The order of keys in a Kv: that of memcmp(), with a prefix before its extensions.
//
// Thread: any. Keys are short and mostly 64-bit numbers, so comparing words inline is cheaper than
// a call.

#include <endian.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace dfs {

inline int compareKeys(std::string_view a, std::string_view b) {  // -1, 0 or 1
  const size_t common = std::min(a.size(), b.size());
  size_t at = 0;
  for (; at + sizeof(uint64_t) <= common; at += sizeof(uint64_t)) {
    uint64_t x = 0, y = 0;
    std::memcpy(&x, a.data() + at, sizeof x);
    std::memcpy(&y, b.data() + at, sizeof y);
    if (x != y) return be64toh(x) < be64toh(y) ? -1 : 1;
  }
  for (; at < common; ++at) {
    if (a[at] != b[at]) return static_cast<uint8_t>(a[at]) < static_cast<uint8_t>(b[at]) ? -1 : 1;
  }
  if (a.size() == b.size()) return 0;
  return a.size() < b.size() ? -1 : 1;
}

struct KeyOrder {
  using is_transparent = void;
  bool operator()(std::string_view a, std::string_view b) const { return compareKeys(a, b) < 0; }
};

}  // namespace dfs
