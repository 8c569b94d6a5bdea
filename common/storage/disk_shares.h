#pragma once
// How much of its disk a process reserves for the operations that free space on a full disk (R5),
// and the floor of free space at which it refuses operations that need room. On a small disk both
// are fractions of its size, because an embedded cluster has a name server and three stores on one
// disk.
//
// Thread: any.

#include <cstdint>

namespace dfs {

constexpr uint64_t heldOf(uint64_t diskBytes) {
  // Returns the size of each reservation: the ballast, the room that a database of metadata or
  // blocks grows into, and an intent log.
  constexpr uint64_t kShare = 128, kLeast = 1u << 20, kMost = 32u << 20;
  uint64_t bytes = diskBytes / kShare;
  return bytes < kLeast ? kLeast : bytes > kMost ? kMost : bytes;
}
constexpr uint64_t storeFloorOf(uint64_t diskBytes) {
  // Returns 64 MiB or 2 % of the disk, whichever is more, but at most 10 % of the disk.
  constexpr uint64_t kLeast = 64u << 20;
  uint64_t floor = diskBytes / 50 < kLeast ? kLeast : diskBytes / 50;
  return floor < diskBytes / 10 ? floor : diskBytes / 10;
}
constexpr uint64_t nameFloorOf(uint64_t diskBytes) {
  // The name server's floor is well below that of the stores, so that metadata can still be created
  // after stores have filled a shared disk.
  constexpr uint64_t kMost = 32u << 20;
  uint64_t half = storeFloorOf(diskBytes) / 2;
  return half < kMost ? half : kMost;
}

}  // namespace dfs
