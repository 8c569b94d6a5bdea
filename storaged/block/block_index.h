#pragma once
// The index of a store: each block's state, layout and checksums, and totals over them. Intents
// change it, in the same way in service and in recovery. Changes stay in memory until a checkpoint
// commits them.
//
// Thread: the loop's. Owner: DiskBlockStore.
// Invariant: either a slot belongs to one block, or all blocks with units in it are marked `shared`
// and belong to one chain.

#include "storaged/block/digest_table.h"
#include "storaged/block/intent.h"
#include "storaged/block/legacy/sum_groups.h"
#include "storaged/block/shared_slots.h"
#include "storaged/block/slot_pool.h"
#include "storaged/block/sum_slots.h"

namespace dfs::block {

struct IndexedBlock {
  kj::Maybe<BlockRecord> record;  // As peek() returns it.
  BlockSums sums;                 // kUnknownSum where they are damaged beyond repair.
};

class BlockIndex {
 public:
  BlockIndex(IndexKv& kv, SlotPool& pool, SumSlots& sumSlots, DamageListener& listener)
      : kv_(kv), pool_(pool), sumSlots_(sumSlots), listener_(listener) {}
  KJ_DISALLOW_COPY(BlockIndex);

  kj::Maybe<Meta> load();  // Returns null if the index is new. Throws if its format is unknown.

  // These two do most of the work of commit(), without holding up the loop.
  Task<void> prepareCommit() { return digests_.store(); }
  Task<void> prepareCommitInPause();     // REQUIRES: no intent is applied from now until commit()
  kj::Promise<Errno> commit(Meta meta);  // See Kv::commit().
  bool isDirty() const { return dirty_; }
  SpaceState space;  // Committed with the rest of the index, from format 5 on.

  // These load index pages ahead, so that the synchronous calls below need not wait for the disk.
  kj::Promise<void> prefetch(BlockId first, uint32_t blocks = 0);
  Task<void> prefetchForUpdate(BlockId block);  // Also loads the references to the block's slots.
  Task<void> prefetchSlot(uint64_t slot, BlockId owner);  // Loads the references to the slot.
  kj::Promise<void> prefetchUsers(uint64_t slot);

  kj::Maybe<BlockRecord> find(BlockId block);
  kj::Maybe<BlockRecord> peek(BlockId block);
  // Cheaper than find(), but the layout may not be exact.
  std::vector<BlockId> list(BlockId above, uint32_t blocksMax);
  const SharedSlots& shared() const { return shared_; }
  const SumGroups& groups() const { return groups_; }

  enum class Sums { STORED, CACHED };
  Task<IndexedBlock> fetch(BlockId block, UnitSet units, Sums source = Sums::STORED);
  // Returns the record with the checksums of at least these units. CACHED is for reads. It may not
  // notice a damaged checksum slot, and its result must not be passed to apply() as `before`.
  Task<IndexedBlock> fetchForUpdate(BlockId block, UnitSet units);
  std::vector<uint64_t> takeAbandonedSlots() { return std::exchange(abandonedSlots_, {}); }
  // Returns the slots of damaged checksums that a fetch has restored. The caller must drop them
  // right before the next commit.
  SumsEntry describeSums(BlockId block, const BlockRecord& record);
  Task<Outcome<KnownDigests>> rangeDigests(BlockId first, uint8_t bits, uint64_t salt);
  // See BlockStore. The salt must be this store's own.

  Layout apply(const Intent& intent, BlockSums before);
  // Returns the places that the block does not refer to any more. `before` must have been fetched
  // since the block's last intent, unless this intent replaces or erases the block.
  bool markCommitted(BlockId block, BlockVersion at);  // Returns false if nothing has changed.
  void markShared(BlockId block);
  void convert(BlockId block);  // Converts the block's record to format 5.

  bool hasTree() const { return kv_.stage() != IndexStage::LMDB; }
  void beginConversion();  // See IndexKv.
  uint64_t blocksToConvert() const { return hasTree() ? unconverted_ : blockCount_; }

  bool logHasSyncRecords() const { return logHasSyncRecords_; }
  // Refers to the intent log that the result of load() names.
  const RolledBackBlocks& rolledBack() const { return rolledBack_; }
  void noteRolledBack(BlockId block);
  // Notes that the block was rolled back to its present version. BlockStore describes the list of
  // such blocks.
  void forgetRolledBack(const std::vector<BlockId>& blocks);

  uint64_t blockCount() const { return blockCount_; }
  std::vector<BlockId> uncertain() const { return {uncertain_.begin(), uncertain_.end()}; }
  kj::Maybe<ChainBytes> held() const;  // Returns null until countMore() has returned false.
  bool countMore();  // Does one step of the count that an older release's index needs.

 private:
  void survey();
  void put(BlockId block, const BlockRecord& record);
  void replaceSums(BlockId block, const BlockRecord& before, BlockRecord& after, BlockSums sums);
  void account(BlockId block, const BlockRecord& before, const BlockRecord& after);
  Task<std::optional<BlockSums>> restoreSums(BlockId block, BlockRecord record);
  void placeSums(BlockId block);
  void commitTreeRecords();

  IndexKv& kv_;
  SlotPool& pool_;
  SumSlots& sumSlots_;
  DamageListener& listener_;
  SumGroups groups_{kv_};
  SharedSlots shared_{kv_};
  DigestTable digests_{kv_};
  bool dirty_ = false;
  uint64_t blockCount_ = 0;
  uint64_t unconverted_ = 0;
  std::set<uint64_t> unrestorableSums_;  // Identified by the checksum over them.
  std::vector<uint64_t> abandonedSlots_;
  std::set<BlockId> uncertain_;
  RolledBackBlocks rolledBack_;
  bool logHasSyncRecords_ = false;
  ChainBytes held_;
  BlockId countedBelow_{1};  // See Meta.
};

}  // namespace dfs::block
