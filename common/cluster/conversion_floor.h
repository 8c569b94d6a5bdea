#pragma once
// Limits on the space that conversions take: no history is to expire for them (Z3, P4). Thread: any.

#include "common/cluster/fragment_size.h"

namespace dfs {

constexpr bool isAboveConversionFloor(uint64_t freeBytes, uint64_t totalBytes) {  // of one store
  return freeBytes >= totalBytes / 8;
}

inline bool trimSavesSpace(ErasureCode code, uint32_t length, uint32_t kept, uint8_t replicas) {
  // A cold block gets replicas when it is trimmed (Z6).
  return !code || kept * replicas < fragmentBytesOf(length, code) * code.width();
}

}  // namespace dfs
