#pragma once
// Segment files, each sparse and full of slots of one size: a block takes only the units that were written. `segments/NNNNNN` has slots
// of kBlockBytes, `segments/4k-NNNNNN` and its like the smaller ones.
//
// Thread: the loop's. Owner: DiskBlockStore.
// Invariants:
//   1. A slot is in use, freed (its block has gone, but a crash may still find what named it), or free.
//   2. A freed slot becomes free only after the index that no longer names it is durable, and it has been punched (B3).
//   3. Where a file system cannot punch, the slot is free all the same and keeps its space, until all of its segment are free.

#include "common/async/task.h"
#include "common/base/env.h"
#include "storaged/block/format.h"
#include "storaged/block/read_once.h"
#include "storaged/block/slots.h"

#include <map>
#include <set>
#include <vector>

namespace dfs::block {

class Segments {
 public:
  explicit Segments(Env& env);
  KJ_DISALLOW_COPY(Segments);

  // After a start nobody knows which slots are free until all of the index has been read, which takes long where blocks are many.
  // Until then new blocks get slots that were never used.
  using Ends = std::array<uint64_t, kSlotBytes.size()>;
  const Ends& ends() const { return ends_; }  // of each kind the first slot that was never used
  void wereUsed(const Ends& ends);            // up to there, and in addition:
  void wasUsed(uint64_t slot);
  void startMarking();
  void markUsed(uint64_t slot);  // for each block of the index
  void allMarked();
  void markDirty(uint64_t slot) { dirty_.insert(segmentOf(slot)); }
  // At a start: a killed process has written there, and nobody knows whether it was synced.
  uint64_t take(
      uint32_t bytes);  // a free slot for a block of that length: one that has space, or the lowest
  void free(uint64_t slot, uint32_t bytes) {
    // `bytes`: of the block that was in it.
    freed_.push_back({slot, bytes});
    freedBytes_ += bytes;
    (void)mark(slot);
  }
  size_t freedCount() const { return freed_.size(); }
  uint64_t freedBytes() const { return freedBytes_; }
  struct Freed {
    uint64_t slot;
    uint32_t bytes;
  };
  std::vector<Freed> takeFreed() {
    freedBytes_ = 0;
    return std::exchange(freed_, {});
  }
  Task<Errno> release(std::vector<Freed> slots);
  // Punches them; then they are free.
  bool hasFree() const { return !free_.empty(); }
  std::vector<Freed> takeFree(uint64_t from, size_t max);
  // Free slots from that one on, to be released once more: a crash may have kept their space.
  Task<Errno> punch(uint64_t slot, uint32_t offset, uint32_t bytes);  // NOT_SUP, NO_SPACE
  uint64_t keptBytes() const { return keptBytes_; }
  // Of free slots that have their space still: what the disk does not call free, and the next blocks need not ask it for.

  Task<Errno> allocate(uint64_t slot, uint32_t offset, uint32_t bytes);
  // So that writes there do not meet NO_SPACE.

  Task<Errno> write(uint64_t slot, uint32_t offset, Bytes data);
  enum class From { ANYWHERE, DISK };
  Task<Outcome<size_t>> read(uint64_t slot, uint32_t offset, kj::ArrayPtr<kj::byte> into,
                             From source = From::ANYWHERE);
  // The page cache keeps what is read in small pieces, and large ones that are read a second time.

  Task<Errno> sync();
  // Everything whose write() has resolved is on the disk. One at a time.
  bool namesSynced() const { return !namesDirty_; }  // no file is new since the last one

 private:
  bool mark(uint64_t slot);  // false: it was marked, or there is no need any more

  static constexpr size_t kPiecesRemembered = 65'536;  // each of kReadBytesMax

  struct File {
    kj::Own<DiskFile> file;
    kj::Maybe<kj::ForkedPromise<Errno>> opening;
    kj::Maybe<kj::ForkedPromise<Errno>> failed;  // openNow() must not drop its own promise
  };
  Task<Errno> open(uint64_t segment);
  Task<Errno> openNow(uint64_t segment);
  Task<Errno> releaseRun(const std::vector<Freed>& slots, size_t first, size_t count);
  Task<Errno> emptyIfUnused(uint64_t segment);

  Env& env_;
  ReadOnce readOnce_{kPiecesRemembered};
  std::map<uint64_t, File> files_;
  std::set<uint64_t> dirty_;  // segments written since their last sync began
  bool namesDirty_ = false;   // a file was made since the last sync of the directory
  Ends ends_;
  std::set<uint64_t> free_;  // below these
  bool marking_ = false;
  std::array<std::vector<bool>, kSlotBytes.size()>
      marked_;  // of each kind, the slots of before the start: not free then, or freed since
  std::map<uint64_t, uint32_t> kept_;  // free too: with their bytes
  uint64_t keptBytes_ = 0;
  std::vector<Freed> freed_;
  uint64_t freedBytes_ = 0;
};

}  // namespace dfs::block
