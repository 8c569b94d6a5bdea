#pragma once
// Tracks which slots are free. Format 5 has that in its index. After a start in an older format it
// is unknown until the whole index has been read, which takes long if there are many blocks.
// Meanwhile take() returns slots that were never used.
//
// Thread: the loop's. Owner: DiskBlockStore.
// Invariant: a free slot has been punched, though a crash may leave it with space (R8). Where the
// file system cannot punch, a free slot keeps its space until its whole segment is free.

#include "storaged/block/free_slots.h"
#include "storaged/block/layout.h"
#include "storaged/block/segments.h"

namespace dfs::block {

class SlotPool {
 public:
  SlotPool(Segments& segments, IndexKv& kv);
  KJ_DISALLOW_COPY(SlotPool);

  using Ends = std::vector<uint64_t>;
  const Ends& ends() const { return ends_; }  // For each kind, the first slot that was never used.
  void wereUsed(const Ends& ends);
  void wereUsed(const Layout& layout);
  Task<std::vector<uint64_t>> retake(uint64_t slot);
  // Marks a slot as used because an intent names it, in a replay of format 5. Returns the slots
  // that this newly takes: the slot itself if it was free, and any never-used slots before it.

  void startMarking();
  void markUsed(uint64_t slot, bool shared);
  // Call this for each slot of each block in the index. Throws if the index is damaged.
  void markDropped(uint64_t slot);
  // Notes that a block has left the slot. Only release() may make the slot free.
  Task<void> allMarked();

  uint64_t take(size_t kind);  // Takes a free slot that still has its space, or else the lowest.
  Task<Errno> release(std::vector<uint64_t> slots);  // REQUIRES: the slots are in ascending order.
  Task<Outcome<uint64_t>> punchFree(uint64_t from);
  // Punches the next run of free slots of that kind once more, and returns the run's end. Fails
  // with NO_ENT if there is no such run.
  bool hasFree();
  bool isInThinSegment(uint64_t slot);  // Returns whether most slots in its segment are free.
  uint64_t keptBytes() const { return keptBytes_; }
  // Estimates the space that free slots still occupy. The file system only tells what a whole
  // segment occupies, and that is divided evenly among the segment's written slots. So the estimate
  // is too high where the smaller blocks were freed, and writes may then meet NO_SPACE on the disk.
  // Where the file system tells nothing, each slot counts with its full size.
  Task<void> measureKept();  // Call this after a start, once the free slots are known.

 private:
  struct Kept {
    uint64_t slots;
    uint64_t bytesEach;
    uint64_t end;  // These slots lie before this one.
  };

  bool mayTake(uint64_t slot) const;
  uint64_t takeUnused(size_t kind);
  Task<Outcome<Segments::Space>> punchRun(uint64_t first, uint64_t end);
  // REQUIRES: the run lies within one segment.
  Task<Errno> settleUnpunched(uint64_t segment);
  // Empties the segment if it is unused, and otherwise measures the space that its free slots keep.
  std::optional<uint64_t> lowestKept(uint64_t from);  // Considers only slots of the same kind.
  void setKept(uint64_t segment, Kept kept);
  uint64_t usedEndOf(uint64_t segment) const;

  Segments& segments_;
  FreeSlots free_;
  Ends ends_;
  std::multiset<uint64_t> busy_;   // The segments of which no free slot may be taken now.
  std::map<uint64_t, Kept> kept_;  // By segment. Each segment has at least Kept::slots free slots.
  uint64_t keptBytes_ = 0;
  std::array<uint64_t, kSlotBytes.size()> nextKept_{};  // Where take() looks first, for each kind.
  bool marking_ = false;
  std::array<std::vector<bool>, kSlotBytes.size()> marked_;
  // Which of the slots from before the start are in use.
  std::set<uint64_t> dropped_;  // The slots that were dropped while marking.
};

}  // namespace dfs::block
