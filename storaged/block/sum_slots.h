#pragma once
// The checksums of large blocks, each block's in a slot of its own outside the index (B10). Changed ones stay in memory, since the log
// has the changes, and a checkpoint writes them to a new slot before it commits the index that names it.
// On a full disk the checkpoint goes ahead without them (R5): they are written by a later one, or computed anew from the data after a restart.
//
// Thread: the loop's. Owner: BlockIndex.

#include "common/storage/ballast.h"
#include "storaged/block/block_sums.h"
#include "storaged/block/sums_cache.h"
#include "storaged/block/write_back.h"

namespace dfs::block {

class SumSlots {
 public:
  SumSlots(Clock& clock, Segments& segments, WriteBack& writeBack, Ballast& ballast)
      : clock_(clock), segments_(segments), writeBack_(writeBack), ballast_(ballast) {}
  KJ_DISALLOW_COPY(SumSlots);

  std::optional<BlockSums> inMemory(BlockId block, const SumsEntry& entry) const;
  Task<std::optional<BlockSums>> read(
      SumsEntry entry);  // null: damaged, or the slot has been used again
  std::optional<BlockSums> cached(BlockId block, const SumsEntry& entry, const UnitSet& units);
  // As inMemory(), or from the cache; those of other units may be missing.
  void cache(const SumsEntry& entry, const BlockSums& sums);  // which read() has returned
  Task<std::optional<BlockSums>> recompute(SumsEntry entry, Layout layout);
  // From the block's data. Null unless they have the entry's checksum: the data is damaged too, or has changed.

  void change(BlockId block, BlockSums sums) { changed_.insert_or_assign(block, kj::mv(sums)); }
  void forget(BlockId block) { changed_.erase(block); }
  std::vector<BlockId> changed() const;
  size_t changedCount() const { return changed_.size(); }

  void place(BlockId block, uint64_t slot,
             SumsEntry& entry);  // changed ones, which the entry names from now on
  Task<Errno> writePlaced();     // durably, as far as there is room. IO
  bool hasDeferred() const { return !deferred_.empty(); }  // for lack of room
  void release(uint64_t slot) { deferred_.erase(slot); }   // no entry names it any more

 private:
  static constexpr size_t kDeferredMax = 4096;  // the others are computed anew when they are needed

  Task<Errno> write(uint64_t slot, std::string bytes);

  Clock& clock_;
  Segments& segments_;
  WriteBack& writeBack_;
  Ballast& ballast_;
  std::map<BlockId, BlockSums> changed_;
  std::map<uint64_t, std::string> placed_, deferred_;  // by slot
  SumsCache cache_;
};

}  // namespace dfs::block
