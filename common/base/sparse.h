#pragma once
// Splits a sparse block into the pieces that are worth copying.
//
// Thread: any; pure.

#include "common/base/limits.h"

#include <kj/common.h>

namespace dfs {

// A client copies a shorter hole as zeros.
inline constexpr uint32_t kCopiedHoleBytesMin = 32U << 10;

struct DataExtent {
  uint32_t offset, bytes;
};

inline DataExtent nextDataExtent(kj::ArrayPtr<const kj::byte> filled, uint32_t from,
                                 uint32_t length, uint32_t holeBytesMin) {
  // Returns the first extent of data at or after `from`, which must be a multiple of kUnitBytes.
  // The extent has at most kReadBytesMax bytes. `filled` has a bit for each unit that is not all
  // zeros. Holes shorter than holeBytesMin do not end an extent. The first and the last unit always
  // count as data, so a copy starts at 0 and gets the full `length`.
  auto isData = [&](uint32_t at) {
    auto unit = at / kUnitBytes;
    return at == 0 || at + kUnitBytes >= length || unit / 8 >= filled.size() ||
           (filled[unit / 8] >> unit % 8 & 1) != 0;
  };
  while (!isData(from)) from += kUnitBytes;
  auto limit = kj::min(length, from + kReadBytesMax);
  auto end = from;
  for (auto at = from; at < limit && at - end < holeBytesMin; at += kUnitBytes) {
    if (isData(at)) end = kj::min(limit, at + kUnitBytes);
  }
  return {from, end - from};
}

}  // namespace dfs
