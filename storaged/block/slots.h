#pragma once
// Slots are places on a store's disk, usually for one block each. A slot is as large as its block
// needs now. So small blocks lie side by side in few files, and are written, synced and read ahead
// together. A block that outgrows its slot moves to a larger one.
//
// A slot's number, as the index keeps it, has the slot's kind in the upper 16 bits, and its
// position among the slots of that kind in the rest. A segment file has slots of one kind.
//
// Thread: any; pure functions.

#include "common/base/limits.h"

#include <array>
#include <cstddef>

namespace dfs::block {

inline constexpr std::array<uint32_t, 6> kSlotBytes{kBlockBytes, 4u << 10,   16u << 10,
                                                    64u << 10,   256u << 10, 8u << 10};
// By kind. Persisted: a new kind goes to the end.
inline constexpr size_t kSumsKind = 5;
// A slot of this kind holds the checksums of a large block, from format 5 on. The kinds before it
// hold blocks.
inline constexpr uint32_t kSegmentBytes = 64u << 20;

constexpr uint64_t firstSlot(size_t kind) {
  return uint64_t(kind) << 48;
}
constexpr size_t kindOf(uint64_t slot) {
  return slot >> 48;
}
constexpr uint32_t bytesIn(uint64_t slot) {
  return kSlotBytes[kindOf(slot)];
}

constexpr size_t kindFor(uint32_t blockBytes) {
  // Returns the kind of the smallest slots that hold so many bytes.
  for (size_t kind = 1; kind < kSumsKind; ++kind) {
    if (blockBytes <= kSlotBytes[kind]) return kind;
  }
  return 0;
}

constexpr uint64_t segmentOf(uint64_t slot) {
  // A segment's number also has the kind in its upper 16 bits.
  return firstSlot(kindOf(slot)) |
         (slot - firstSlot(kindOf(slot))) / (kSegmentBytes / bytesIn(slot));
}
constexpr uint64_t firstSlotIn(uint64_t segment) {
  return firstSlot(kindOf(segment)) |
         (segment - firstSlot(kindOf(segment))) * (kSegmentBytes / bytesIn(segment));
}

}  // namespace dfs::block
