#pragma once
// Shared memory for the data of unsynced writes. It outlives this process, so that a successor can
// replay them after a crash (U6). The successor uses the same memory, and copies nothing.
//
// Thread: the loop's. Owner: RecoveryTable; it outlives all arrays that it has handed out.
// Invariants:
//   1. Bytes are not changed while their array lives, or while anybody shares their extent
//      (shared_bytes.h).
//   2. What a predecessor has left is neither changed nor released before the first trim(), unless
//      it was adopted and then disposed of. So a successor may die and leave it for the next one.

#include "common/base/limits.h"

#include <kj/array.h>
#include <kj/io.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <vector>

namespace dfs {

class JournalMemory final : private kj::ArrayDisposer {
 public:
  static constexpr uint32_t kExtentBytes = kWriteBytesMax + 4096;
  // Fits the largest write with its headers.

  struct Place {
    uint64_t extent = 0;  // The offset of the mapping in the file.
    uint32_t extentBytes = 0;
    uint32_t within = 0;
  };

  explicit JournalMemory(kj::AutoCloseFd inherited = {});  // Without a file it starts empty.
  KJ_DISALLOW_COPY(JournalMemory);

  int fd() const { return file_; }

  // These three throw if the memory cannot be mapped.
  kj::Array<kj::byte> receiveBuffer();
  // Returns a whole extent, which may outlive this object. store() keeps a large part of such a
  // buffer without copying it, and from then on the caller must not write to the buffer.

  // REQUIRES for the next two: at least one byte.
  kj::Array<kj::byte> store(kj::ArrayPtr<const kj::byte> bytes);
  kj::Array<kj::byte> adopt(Place place, uint32_t bytes);
  // Takes over the bytes that a predecessor has stored at `place`.
  Place placeOf(kj::ArrayPtr<const kj::byte> stored) const;

  uint64_t wastedBytes() const { return usedBytes_ - std::min(usedBytes_, storedBytes_); }
  // Returns the memory that is occupied in addition to the arrays, because an extent is reused only
  // as a whole.
  void trim();  // Releases all memory that no array uses.

 private:
  struct Extent {
    uint64_t offset;
    uint32_t bytes;
    kj::Array<kj::byte> mapping;  // A shared buffer (shared_bytes.h).
    uint32_t arrays = 0;
  };
  using Extents = std::map<kj::byte*, Extent>;  // By address.

  Extents::iterator mapExtent(uint64_t offset, uint32_t bytes);
  Extents::iterator unusedExtent(uint32_t bytes);
  Extents::iterator extentOf(const void* address) const;
  kj::Array<kj::byte> arrayIn(Extents::iterator extent, uint32_t within, size_t bytes);
  void disposeImpl(void* first, size_t, size_t count, size_t, void (*)(void*)) const override;

  kj::AutoCloseFd file_;
  uint64_t fileBytes_ = 0;
  std::map<uint64_t, kj::byte*> addresses_;  // Of all extents, by offset.
  // KJ disposes of arrays through a const method.
  mutable Extents extents_;
  mutable std::vector<kj::byte*> unused_;  // The last of these is the likeliest to be in a cache.
  mutable kj::byte* open_ = nullptr;       // Small arrays are appended to this extent.
  uint32_t openBytes_ = 0;
  mutable uint64_t usedBytes_ = 0, storedBytes_ = 0;
  uint64_t inheritedBytes_ = 0;  // No new extent lies below this until the first trim().
};

}  // namespace dfs
