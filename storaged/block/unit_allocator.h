#pragma once
// Finds places for new units, and frees the space of those that nothing refers to any more (B8,
// R8).
//
// Thread: the loop's. Owner: DiskBlockStore; outlives its claims.
// Invariants:
//   1. A place is free unless the index refers to it, an operation under way has claimed it, or a
//      block has dropped it so recently that a crash could bring the reference back. That is
//      possible until the end of the next checkpoint.
//   2. Only free places are punched, one slot at a time, and none is handed out meanwhile.

#include "storaged/block/block_index.h"

#include <optional>

namespace dfs::block {

class UnitAllocator {
 public:
  UnitAllocator(BlockIndex& index, SlotPool& pool, Segments& segments)
      : index_(index), pool_(pool), segments_(segments) {}
  KJ_DISALLOW_COPY(UnitAllocator);

  class Claim {
    // Places that an operation on a block needs unchanged. Those that the operation does not use in
    // the end are reclaimed.
   public:
    Claim(UnitAllocator& allocator, BlockId block) : allocator_(allocator), block_(block) {}
    ~Claim() noexcept(false) { end({}); }
    KJ_DISALLOW_COPY(Claim);

    void add(const Layout& places);
    void end(const Layout& used);  // `used` are the places that the index refers to now.

   private:
    friend class UnitAllocator;
    UnitAllocator& allocator_;
    const BlockId block_;
    Layout places_;
  };

  Layout assign(Claim& claim, const BlockRecord& record, const UnitSet& units);
  // Returns free places for these units, where possible in the slots that the block has.
  UnitSet exclusive(const BlockRecord& record);  // Returns the units that the block may overwrite.
  Layout reusable(const BlockRecord& record);
  // Returns the places that the block has just dropped, and where it has holes now. It may
  // overwrite these too.
  bool isPunching(const Layout& layout) const {
    return punching_ && layout.slots.contains(punching_->first);
  }
  kj::Promise<void> punched() { return punched_.next(); }

  void drop(BlockId block, const Layout& places);
  bool hasDropped() const { return !dropped_.empty(); }
  uint64_t droppedBytes() const { return droppedBytes_; }
  size_t droppedSlots() const { return dropped_.size(); }
  SlotOwners unsettled() const;  // Returns the slots with dropped or claimed places.
  void settleLater(const SlotOwners& slots);
  // Takes the slots that were unsettled before a crash. The next checkpoint punches what is free in
  // them.
  void beginCheckpoint();
  Task<Errno> reclaim();
  // Frees what was dropped before beginCheckpoint().
  // REQUIRES: no crash can bring these references back.
  Task<Errno> sweep(BlockId block);  // Punches all free places in the block's slots.

 private:
  struct Dropped {
    BlockId block;       // The slot's owner, if the slot is not shared.
    UnitSet units;       // To be punched if they are still free at the checkpoint.
    UnitSet referenced;  // Those of `units` that the index has referred to.
  };
  Dropped& noteUnused(BlockId block, uint64_t slot, const UnitSet& units);
  UnitSet recentlyDropped(uint64_t slot) const;
  UnitSet held(uint64_t slot) const;
  // Returns the places that are not free, whatever the index says.
  kj::Maybe<UnitSet> inUse(uint64_t slot, BlockId owner);
  // Returns null if the slot itself is not in use either.
  Task<Errno> punch(uint64_t slot, UnitSet units);

  BlockIndex& index_;
  SlotPool& pool_;
  Segments& segments_;
  std::multimap<uint64_t, const Claim*> claims_;  // by slot
  std::map<uint64_t, Dropped> dropped_;
  std::map<uint64_t, Dropped> reclaiming_;  // Dropped before the checkpoint under way.
  uint64_t droppedBytes_ = 0;
  FifoLock punchTurn_;
  std::optional<std::pair<uint64_t, UnitSet>> punching_;
  Signal punched_;
};

}  // namespace dfs::block
