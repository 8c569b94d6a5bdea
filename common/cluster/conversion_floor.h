#pragma once
// Conversions that take space stop before history would expire for them (Z3, P4). Thread: any.

#include <cstdint>

namespace dfs {

constexpr bool isAboveConversionFloor(uint64_t freeBytes, uint64_t totalBytes) {  // of one store
  return freeBytes >= totalBytes / 8;
}

}  // namespace dfs
