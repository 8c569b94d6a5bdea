#pragma once
// Shared memory for the data of unsynced writes. It outlives this process, so that a successor can
// replay them after a crash (U6). The successor uses the same memory, and copies nothing.
//
// Thread: the loop's. Owner: RecoveryTable; it outlives all arrays that it has handed out.
// Invariants:
//   1. Bytes are not changed while their array lives.
//   2. Nothing is written or released before the first store() or trim(). A successor that dies
//      before that leaves the memory as it found it.

#include <kj/array.h>
#include <kj/io.h>

#include <cstdint>
#include <map>
#include <vector>

namespace dfs {

class JournalMemory final : private kj::ArrayDisposer {
 public:
  struct Place {
    uint64_t extent = 0;  // The offset of the mapping in the file.
    uint32_t extentBytes = 0;
    uint32_t within = 0;
  };

  explicit JournalMemory(kj::AutoCloseFd inherited = {});  // Without a file it starts empty.
  ~JournalMemory() noexcept(false);
  KJ_DISALLOW_COPY(JournalMemory);

  int fd() const { return file_; }

  // These two throw if the memory cannot be mapped. REQUIRES: there is at least one byte.
  kj::Array<kj::byte> store(kj::ArrayPtr<const kj::byte> bytes);
  kj::Array<kj::byte> adopt(Place place, uint32_t bytes);  // A predecessor has stored them there.
  Place placeOf(const kj::Array<kj::byte>& stored) const;

  uint64_t wastedBytes() const { return usedBytes_ - storedBytes_; }
  // An extent is reused only as a whole, so this much is occupied beside the arrays.
  void trim();  // Releases all memory that no array uses.

 private:
  struct Extent {
    uint64_t offset;
    uint32_t bytes;
    uint32_t arrays = 0;
  };
  using Extents = std::map<kj::byte*, Extent>;  // by address

  Extents::iterator mapExtent(uint64_t offset, uint32_t bytes);
  Extents::iterator unusedExtent(uint32_t bytes);
  Extents::iterator extentOf(const void* address) const;
  kj::Array<kj::byte> arrayIn(Extents::iterator extent, uint32_t within, size_t bytes);
  void disposeImpl(void* first, size_t, size_t count, size_t, void (*)(void*)) const override;

  kj::AutoCloseFd file_;
  uint64_t fileBytes_ = 0;
  std::map<uint64_t, kj::byte*> addresses_;  // of all extents, by offset
  // KJ disposes of arrays through a const method.
  mutable Extents extents_;
  mutable std::vector<kj::byte*> unused_;  // The last of these is the likeliest to be in a cache.
  mutable kj::byte* open_ = nullptr;       // Small arrays are appended to this extent.
  uint32_t openBytes_ = 0;
  mutable uint64_t usedBytes_ = 0, storedBytes_ = 0;
  bool mayHoldGarbage_ = false;  // between the extents
};

}  // namespace dfs
