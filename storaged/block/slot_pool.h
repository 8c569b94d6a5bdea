#pragma once
// Which slots are free. After a start that is unknown until the whole index has been read, which takes long where blocks are many;
// meanwhile take() returns slots that were never used.
//
// Thread: the loop's. Owner: DiskBlockStore.
// Invariant: a free slot has been punched. Where the file system cannot do that, it keeps its space until its whole segment is free.

#include "storaged/block/layout.h"
#include "storaged/block/segments.h"

namespace dfs::block {

class SlotPool {
 public:
  explicit SlotPool(Segments& segments);
  KJ_DISALLOW_COPY(SlotPool);

  using Ends = std::array<uint64_t, kSlotBytes.size()>;
  const Ends& ends() const { return ends_; }  // of each kind, the first slot that was never used
  void wereUsed(const Ends& ends);
  void wereUsed(const Layout& layout);

  void startMarking();
  void markUsed(uint64_t slot,
                bool shared);       // for each block of the index; throws if that is damaged
  void markDropped(uint64_t slot);  // a block has left it: only release() may make it free
  void allMarked();

  uint64_t take(uint32_t bytes);  // for a block of that length: one that has space, or the lowest
  struct Freed {
    uint64_t slot;
    uint32_t bytes;  // that it holds
  };
  Task<Errno> release(std::vector<Freed> slots);  // REQUIRES: ascending
  std::vector<Freed> takeFree(uint64_t from, size_t max);
  // Free slots from that one on, to be released once more: a crash may have kept their space.
  bool hasFree() const { return !free_.empty(); }
  uint64_t keptBytes() const { return keptBytes_; }  // of free slots that still have their space

 private:
  Task<Errno> releaseRun(const std::vector<Freed>& slots, size_t first, size_t count);
  Task<Errno> emptyIfUnused(uint64_t segment);

  Segments& segments_;
  Ends ends_;
  std::set<uint64_t> free_;
  std::map<uint64_t, uint32_t> kept_;  // free too, with their bytes
  uint64_t keptBytes_ = 0;
  bool marking_ = false;
  std::array<std::vector<bool>, kSlotBytes.size()> marked_;  // the slots from before the start
  std::set<uint64_t> dropped_;                               // while marking
};

}  // namespace dfs::block
