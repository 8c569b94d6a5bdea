#pragma once
// The space that a directory tree takes, or may take.
//
// Thread: any; a value.

#include <rpc-schema/types.capnp.h>

#include <cstdint>

namespace dfs {

struct Usage {
  uint64_t bytes = 0;   // Allocated bytes as du(1) counts them: one replica, without holes.
  uint64_t inodes = 0;  // Inodes of all kinds, without the tree's own directory.

  bool operator==(const Usage&) const = default;
  bool isZero() const { return bytes == 0 && inodes == 0; }
  Usage operator+(const Usage& other) const { return {bytes + other.bytes, inodes + other.inodes}; }
  Usage less(const Usage& other) const {  // Subtracts, but not below zero.
    return {bytes - kj::min(bytes, other.bytes), inodes - kj::min(inodes, other.inodes)};
  }
  Usage atMost(const Usage& other) const {
    return {kj::min(bytes, other.bytes), kj::min(inodes, other.inodes)};
  }
  bool covers(const Usage& other) const { return bytes >= other.bytes && inodes >= other.inodes; }
};

inline constexpr Usage kUnlimited{UINT64_MAX, UINT64_MAX};

inline Usage fromWire(schema::Usage::Reader r) {
  return {r.getBytes(), r.getInodes()};
}
inline void toWire(const Usage& usage, schema::Usage::Builder b) {
  b.setBytes(usage.bytes);
  b.setInodes(usage.inodes);
}

}  // namespace dfs
