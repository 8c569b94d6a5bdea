#pragma once
// The block store on disk: wires its parts together. Formats and crash orders: README.md.
//
// Thread: the loop's. Owner: StorageServer, through BlockStore.

#include "storaged/block/block_updater.h"
#include "storaged/block/checkpointer.h"

namespace dfs::block {

class DiskBlockStore final : public BlockStore {
 public:
  DiskBlockStore(Env& env, kj::Own<Kv> index, kj::Own<SinceCell> cell)
      : parts_(env, kj::mv(index), kj::mv(cell)) {}

  Task<void> start(StoreUse use);  // as recover()
  BlockIndex& index() { return parts_.index; }

  kj::Maybe<StoredBlock> find(BlockId block) override;
  kj::Promise<Errno> reserve(const BlockWrite& write) override { return updater_.reserve(write); }
  void unreserve(BlockId block) override { parts_.room.unreserve(block); }
  kj::Promise<Errno> apply(BlockWrite write) override { return updater_.apply(kj::mv(write)); }
  void commit(BlockId block, BlockVersion at) override { journal_.commit(block, at); }
  kj::Promise<void> accept(BlockId block) override;
  kj::Promise<Outcome<BlockPiece>> read(BlockId block, uint32_t offset, uint32_t bytes) override {
    return reader_.read(block, offset, bytes);
  }
  Outcome<kj::Array<kj::byte>> filled(BlockId block) override;
  UnitSet allocated(BlockId block) override;
  std::vector<SharedUnits> sharing(BlockId block) override;
  uint64_t position(BlockId block) override;
  void finalizeFormat() override { index().finalizeFormat(); }
  kj::Promise<Errno> sync() override { return journal_.sync(); }
  bool unsynced(BlockId block) override { return journal_.isUnsynced(block); }
  kj::Promise<Outcome<kj::Own<BlockInstall>>> install(BlockId block, uint32_t length) override;
  kj::Promise<Errno> erase(BlockId block) override { return updater_.erase(block); }
  kj::Promise<void> awaitNeededSpace() override { return checkpointer_.awaitNeededSpace(); }
  std::vector<BlockId> list(BlockId above, uint32_t blocksMax) override {
    return index().list(above, blocksMax);
  }
  std::vector<BlockId> uncertain() override { return index().uncertain(); }
  std::vector<uint64_t> sums(BlockId block, uint32_t firstUnit, uint32_t count) override;
  uint64_t digest(BlockId block) override;
  kj::Promise<Errno> verify(BlockId block, UnitSet skipped) override {
    return reader_.verify(block, skipped);
  }
  uint64_t since() override { return parts_.cell->since(); }
  SpaceInfo space() override { return parts_.room.space(); }
  uint64_t reserveBytes() override { return parts_.room.floorBytes(); }
  uint64_t blockCount() override { return index().blockCount(); }
  kj::Maybe<ChainBytes> held() override { return index().held(); }
  kj::Promise<void> broken() override { return parts_.health.broken(); }
  kj::Promise<void> close() override;

 private:
  StoreParts parts_;
  BlockLocks locks_;
  Journal journal_{parts_};
  BlockReader reader_{parts_};
  BlockUpdater updater_{parts_, journal_, reader_, locks_};
  Checkpointer checkpointer_{parts_, journal_};
  kj::TaskSet tasks_{parts_.health};
};

}  // namespace dfs::block
