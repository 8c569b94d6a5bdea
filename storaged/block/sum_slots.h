#pragma once
// Stores the checksums of large blocks, each block's in a slot of its own outside the index (B10).
// Changed checksums stay in memory, since the log has the changes. A checkpoint writes them to a
// new slot before it commits the index that names that slot.
// On a full disk the checkpoint goes ahead without them (R5). They are then written by a later
// checkpoint, or recomputed from the data after a restart.
//
// Thread: the loop's. Owner: StoreParts.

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
  Task<std::optional<BlockSums>> read(SumsEntry entry);
  // Returns null if the slot is damaged or has been reused.
  std::optional<BlockSums> cached(BlockId block, const SumsEntry& entry, const UnitSet& units);
  // Like inMemory(), but also looks in the cache. The checksums of units outside `units` may be
  // missing.
  void cache(const SumsEntry& entry, const BlockSums& sums);  // `sums` is what read() has returned.
  Task<std::optional<BlockSums>> recompute(SumsEntry entry, Layout layout);
  // Recomputes the checksums from the block's data. Returns null if they do not match the entry's
  // checksum, which means that the data is damaged too, or has changed.

  void change(BlockId block, BlockSums sums) { changed_.insert_or_assign(block, kj::mv(sums)); }
  void forget(BlockId block) { changed_.erase(block); }
  std::vector<BlockId> changed() const;
  size_t changedCount() const { return changed_.size(); }

  void place(BlockId block, uint64_t slot, SumsEntry& entry);
  // Assigns the block's changed checksums to the slot, and makes `entry` name that slot.
  Task<Errno> writePlaced();
  // Writes the placed checksums durably, as far as there is room. Errors: IO.
  bool hasDeferred() const { return !deferred_.empty(); }
  // Returns whether some checksums are unwritten for lack of room.
  void release(uint64_t slot) { deferred_.erase(slot); }
  // Call this when no entry names the slot any more.

 private:
  static constexpr size_t kDeferredMax = 4096;
  // Checksums beyond this many deferred slots are recomputed when they are needed.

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
