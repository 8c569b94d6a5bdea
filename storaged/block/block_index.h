#pragma once
// The index of a store: each block's state and layout, and totals over them. Intents change it, the same way in service and in
// recovery. Changes stay in memory until a checkpoint commits them.
//
// Thread: the loop's. Owner: DiskBlockStore.
// Invariant: a slot belongs to one block, or all blocks with units in it are marked `shared`; these are of one chain.

#include "storaged/block/intent.h"
#include "storaged/block/shared_slots.h"
#include "storaged/block/slot_pool.h"
#include "storaged/block/unit_sums.h"

namespace dfs::block {

class BlockIndex {
 public:
  BlockIndex(kj::Own<Kv> kv, SlotPool& pool) : kv_(kj::mv(kv)), pool_(pool) {}
  KJ_DISALLOW_COPY(BlockIndex);

  kj::Maybe<Meta> load();                // null: the index is new. Throws if its format is unknown
  kj::Promise<Errno> commit(Meta meta);  // as Kv::commit
  kj::Promise<Errno> retryCommit() { return kv_->retryCommit(); }
  bool isDirty() const { return dirty_; }

  kj::Maybe<BlockRecord> find(BlockId block);
  kj::Maybe<BlockRecord> peek(BlockId block);  // cheaper, but the layout may not be exact
  std::vector<BlockId> list(BlockId above, uint32_t blocksMax);
  const UnitSums& sums() const { return sums_; }
  const SharedSlots& shared() const { return shared_; }

  Layout apply(const Intent& intent);                  // returns what the block no longer refers to
  bool markCommitted(BlockId block, BlockVersion at);  // false: nothing has changed
  void markShared(BlockId block);

  void finalizeFormat() { finalized_ = true; }
  bool isFinalized() const { return finalized_; }  // also by a record that needs format 4 (B9)

  uint64_t blockCount() const { return blockCount_; }
  std::vector<BlockId> uncertain() const { return {uncertain_.begin(), uncertain_.end()}; }
  kj::Maybe<ChainBytes> held() const;  // null until countMore() has returned false
  bool countMore();                    // a step of the count that an older release's index needs

 private:
  void survey();
  void put(BlockId block, BlockRecord record);
  void account(BlockId block, const BlockRecord& before, const BlockRecord& after);

  kj::Own<Kv> kv_;
  SlotPool& pool_;
  UnitSums sums_{*kv_};
  SharedSlots shared_{*kv_};
  bool dirty_ = false;
  bool finalized_ = false;
  uint64_t blockCount_ = 0;
  std::set<BlockId> uncertain_;
  ChainBytes held_;
  BlockId countedBelow_{1};  // as in Meta
};

}  // namespace dfs::block
