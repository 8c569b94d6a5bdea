#pragma once
// How much of its disk a process holds beforehand for what frees space on a full one (R5), and above which floor it stops taking what
// needs room. Both are shares of a small disk: an embedded cluster has a name server and three stores on one.
//
// Thread: any.

#include <cstdint>

namespace dfs {

constexpr uint64_t heldOf(uint64_t diskBytes) {
  // Of each kind: the ballast, what a store of names or blocks grows into, an intent log.
  constexpr uint64_t kShare = 128, kLeast = 1u << 20, kMost = 32u << 20;
  uint64_t bytes = diskBytes / kShare;
  return bytes < kLeast ? kLeast : bytes > kMost ? kMost : bytes;
}
constexpr uint64_t storeFloorOf(uint64_t diskBytes) {
  // 64 MiB or 2 %, but not more than 10 % of a small one.
  constexpr uint64_t kLeast = 64u << 20;
  uint64_t floor = diskBytes / 50 < kLeast ? kLeast : diskBytes / 50;
  return floor < diskBytes / 10 ? floor : diskBytes / 10;
}
constexpr uint64_t nameFloorOf(uint64_t diskBytes) {
  // Well below that of the stores: those that fill a disk leave names to be made.
  constexpr uint64_t kMost = 32u << 20;
  uint64_t half = storeFloorOf(diskBytes) / 2;
  return half < kMost ? half : kMost;
}

}  // namespace dfs
