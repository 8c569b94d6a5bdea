#pragma once
// Converts between unsigned numbers and the little-endian bytes in which DFS stores them.
//
// Thread: any. REQUIRES: `bytes` has at most eight of them.

#include <kj/common.h>

#include <cstdint>

namespace dfs {

inline void storeLittleEndian(kj::ArrayPtr<kj::byte> bytes, uint64_t number) {
  // The high bytes of the number are dropped if they do not fit.
  for (auto& byte : bytes) {
    byte = static_cast<kj::byte>(number);
    number >>= 8;
  }
}

inline uint64_t loadLittleEndian(kj::ArrayPtr<const kj::byte> bytes) {
  uint64_t number = 0;
  for (size_t shift = 0; auto byte : bytes) {
    number |= uint64_t(byte) << shift;
    shift += 8;
  }
  return number;
}

}  // namespace dfs
