#pragma once
// Which slots are free. Format 5 has that in its index. After a start in an older one it is unknown until the whole index has been read,
// which takes long where blocks are many; meanwhile take() returns slots that were never used.
//
// Thread: the loop's. Owner: DiskBlockStore.
// Invariant: a free slot has been punched, though a crash may leave it with space (R8). Where the file system cannot punch, it keeps its
// space until its whole segment is free.

#include "storaged/block/free_slots.h"
#include "storaged/block/layout.h"
#include "storaged/block/segments.h"

namespace dfs::block {

class SlotPool {
 public:
  SlotPool(Segments& segments, IndexKv& kv);
  KJ_DISALLOW_COPY(SlotPool);

  using Ends = std::vector<uint64_t>;
  const Ends& ends() const { return ends_; }  // of each kind, the first slot that was never used
  void wereUsed(const Ends& ends);
  void wereUsed(const Layout& layout);
  Task<std::vector<uint64_t>> retake(uint64_t slot);
  // In a replay of format 5: an intent names it. Returns the slots that this takes: it may have been free, or others were taken before it.

  void startMarking();
  void markUsed(uint64_t slot,
                bool shared);       // for each block of the index; throws if that is damaged
  void markDropped(uint64_t slot);  // a block has left it: only release() may make it free
  Task<void> allMarked();

  uint64_t take(size_t kind);                        // one that has space, or the lowest
  Task<Errno> release(std::vector<uint64_t> slots);  // REQUIRES: ascending
  Task<Outcome<uint64_t>> punchFree(uint64_t from);
  // Punches the next run of free slots of that kind once more, and returns its end. NO_ENT: there is none.
  bool hasFree();
  bool isInThinSegment(uint64_t slot);  // most slots there are free
  uint64_t keptBytes() const { return keptBytes_; }
  // Of free slots that still have their space. An estimate: the file system only tells what a whole segment occupies, and that is divided
  // evenly among its written slots. So it is too high where the smaller blocks were freed, and writes may then meet NO_SPACE on the disk.
  // Where it tells nothing, each slot counts with its full size.
  Task<void> measureKept();  // after a start, once the free slots are known

 private:
  struct Kept {
    uint64_t slots;
    uint64_t bytesEach;
    uint64_t end;  // they lie before this slot
  };

  bool mayTake(uint64_t slot) const;
  uint64_t takeUnused(size_t kind);
  Task<Outcome<Segments::Space>> punchRun(uint64_t first, uint64_t end);  // within a segment
  Task<Errno> settleUnpunched(uint64_t segment);       // empties it if it is unused, or measures it
  std::optional<uint64_t> lowestKept(uint64_t from);   // of the same kind
  void setKept(uint64_t segment, Kept kept);
  uint64_t usedEndOf(uint64_t segment) const;

  Segments& segments_;
  FreeSlots free_;
  Ends ends_;
  std::multiset<uint64_t> busy_;   // segments of which no free slot may be taken now
  std::map<uint64_t, Kept> kept_;  // by segment; each has at least that many free slots
  uint64_t keptBytes_ = 0;
  std::array<uint64_t, kSlotBytes.size()> nextKept_{};  // by kind: where take() looks first
  bool marking_ = false;
  std::array<std::vector<bool>, kSlotBytes.size()> marked_;  // the slots from before the start
  std::set<uint64_t> dropped_;                               // while marking
};

}  // namespace dfs::block
