#pragma once
// Finds the units of a buffer that a copy may leave as holes.
//
// Thread: any; pure.

#include "common/base/unit_set.h"

#include <kj/common.h>

#include <algorithm>

namespace dfs {

inline UnitSet nonZeroUnits(kj::ArrayPtr<const kj::byte> data) {
  // REQUIRES: `data` has at most kBlockBytes.
  UnitSet units;
  for (size_t at = 0; at < data.size(); at += kUnitBytes) {
    auto bytes = data.slice(at, std::min<size_t>(at + kUnitBytes, data.size()));
    units[at / kUnitBytes] =
        std::any_of(bytes.begin(), bytes.end(), [](auto one) { return one != 0; });
  }
  return units;
}

}  // namespace dfs
