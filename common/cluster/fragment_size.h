#pragma once
// How a cold block is cut into chunks and fragments (Z2). The block's length must not be zero.
//
// Thread: any; pure. PERSISTED.

#include "common/base/erasure_code.h"
#include "common/base/limits.h"

namespace dfs {

constexpr uint32_t chunkBytesOf(uint32_t length) {
  constexpr uint32_t kChunksMax = 64;
  return (length + kChunksMax * kUnitBytes - 1) / (kChunksMax * kUnitBytes) * kUnitBytes;
}

constexpr uint32_t chunksOf(uint32_t length) {
  return (length + chunkBytesOf(length) - 1) / chunkBytesOf(length);
}

constexpr uint32_t fragmentBytesOf(uint32_t length, ErasureCode code) {  // with padding
  return (chunksOf(length) + code.data - 1) / code.data * chunkBytesOf(length);
}

}  // namespace dfs
