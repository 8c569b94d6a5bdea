#pragma once
// The block store on disk: wires its parts together. Formats and crash orders: README.md.
//
// Thread: the loop's. Owner: StorageServer, through BlockStore.

#include "storaged/block/block_updater.h"
#include "storaged/block/legacy/converter.h"
#include "storaged/block/recovery.h"
#include "storaged/block/tidier.h"

namespace dfs::block {

class DiskBlockStore final : public BlockStore {
 public:
  DiskBlockStore(Env& env, kj::Own<SinceCell> cell, StoreUse use)
      : parts_(env, kj::mv(cell), use) {}

  Task<void> start(StoreUse use, bool hasCluster);  // It throws as recover() does.
  StoreParts& parts() { return parts_; }
  Journal& journal() { return journal_; }
  BlockIndex& index() { return parts_.index; }

  kj::Promise<void> prefetch(BlockId first, uint32_t blocks) override {
    return index().prefetch(first, blocks);
  }
  kj::Maybe<StoredBlock> find(BlockId block) override;
  kj::Promise<Errno> reserve(const BlockWrite& write) override { return updater_.reserve(write); }
  void unreserve(BlockId block) override { parts_.room.unreserve(block); }
  kj::Promise<Errno> apply(BlockWrite write) override { return updater_.apply(kj::mv(write)); }
  void commit(BlockId block, BlockVersion at) override { journal_.commit(block, at); }
  kj::Promise<void> accept(BlockId block) override;
  kj::Promise<Outcome<BlockContents>> readAny(BlockId block, uint32_t offset,
                                              uint32_t bytes) override {
    return reader_.read(block, offset, bytes);
  }
  Outcome<kj::Array<kj::byte>> filled(BlockId block) override;
  UnitSet allocated(BlockId block) override;
  UnitSet preallocated(BlockId block) override;
  UnitSet lost(BlockId block) override { return sumsEntryOf(block).lost; }
  kj::Promise<std::vector<SharedUnits>> sharing(BlockId block) override;
  kj::Promise<std::vector<SharedUnits>> sharers(BlockId block) override;
  uint64_t position(BlockId block) override;
  kj::Promise<Errno> sync() override { return journal_.sync(); }
  bool unsynced(BlockId block) override { return journal_.isUnsynced(block); }
  kj::Promise<Outcome<kj::Own<BlockInstall>>> install(BlockId block, uint32_t length,
                                                      InstallOptions options) override;
  kj::Promise<Errno> erase(BlockId block) override { return updater_.erase(block); }
  kj::Promise<void> awaitNeededSpace() override { return checkpointer_.awaitNeededSpace(); }
  std::vector<BlockId> list(BlockId above, uint32_t blocksMax) override {
    return index().list(above, blocksMax);
  }
  std::vector<BlockId> uncertain() override { return index().uncertain(); }
  kj::Promise<std::vector<uint64_t>> sums(BlockId block, uint32_t firstUnit,
                                          uint32_t count) override;
  uint64_t digest(BlockId block) override;
  kj::Promise<Outcome<KnownDigests>> rangeDigests(BlockId first, uint8_t bits) override {
    return index().rangeDigests(first, bits, since());
  }
  kj::Promise<Errno> verify(BlockId block, UnitSet skipped) override {
    return reader_.verify(block, skipped);
  }
  kj::Promise<void> tidy(BlockId block) override { return tidier_.tidy(block); }
  kj::Promise<bool> scrubIndex(bool fromStart) override { return tidier_.scrubIndex(fromStart); }
  void endScrub() override { tidier_.endScrub(); }
  RolledBackBlocks rolledBack() override { return index().rolledBack(); }
  void forgetRolledBack(const std::vector<BlockId>& blocks) override {
    index().forgetRolledBack(blocks);
  }
  StoreCondition condition() override;
  kj::Promise<void> nextDamage() override { return parts_.health.nextDamage(); }
  uint64_t since() override { return parts_.cell->since(); }
  SpaceInfo space() override { return parts_.room.space(); }
  uint64_t reserveBytes() override { return parts_.room.floorBytes(); }
  uint64_t blockCount() override { return index().blockCount(); }
  kj::Maybe<ChainBytes> held() override { return index().held(); }
  kj::Promise<void> broken() override { return parts_.health.broken(); }
  kj::Promise<void> close() override;

 private:
  SumsEntry sumsEntryOf(BlockId block);
  Task<void> catchUp(Recovered recovered, StoreUse use);

  StoreParts parts_;
  BlockLocks locks_;
  Journal journal_{parts_};
  BlockReader reader_{parts_};
  BlockUpdater updater_{parts_, journal_, reader_, locks_};
  Checkpointer checkpointer_{parts_, journal_};
  Tidier tidier_{parts_, journal_, reader_, locks_};
  Converter converter_{parts_, checkpointer_, locks_};
  kj::TaskSet tasks_{parts_.health};
};

}  // namespace dfs::block
