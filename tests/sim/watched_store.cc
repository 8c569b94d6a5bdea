// A block store that tells the LastCopyOracle what happens to its blocks.

#include "tests/sim/last_copy_oracle.h"

namespace dfs {
namespace {

struct StoreWatch {
  BlockStore& blocks;
  uint32_t store;
  LastCopyOracle& oracle;

  kj::Promise<Errno> afterChange(BlockId block, kj::Promise<Errno> change) const {
    return change.then([*this, block](Errno err) {
      if (err == Errno::OK) oracle.changed(store, block, blocks);
      return err;
    });
  }
  void afterRead(BlockId block, Errno err) const {
    // Units that are marked as lost are so in every replica.
    if (err == Errno::CORRUPT && blocks.lost(block).none()) oracle.foundDamaged(store, block);
  }
};

class WatchedInstall final : public BlockInstall {
 public:
  WatchedInstall(kj::Own<BlockInstall> inner, BlockId block, StoreWatch watch)
      : inner_(kj::mv(inner)), block_(block), watch_(watch) {}

  kj::Promise<UnitSet> share(std::vector<SharedUnits> offers) override {
    return inner_->share(kj::mv(offers));
  }
  kj::Promise<Errno> write(uint32_t offset, Bytes data,
                           kj::ArrayPtr<const uint64_t> sums) override {
    return inner_->write(offset, data, sums);
  }
  kj::Promise<Errno> allocate(UnitSet units) override { return inner_->allocate(units); }
  kj::Promise<Errno> finish(BlockVersion at, bool committed, uint32_t length,
                            RequestId request) override {
    watch_.oracle.updating(watch_.store, block_, at);
    return watch_.afterChange(block_, inner_->finish(at, committed, length, request));
  }

 private:
  kj::Own<BlockInstall> inner_;
  const BlockId block_;
  const StoreWatch watch_;
};

class WatchedStore final : public BlockStore {
 public:
  WatchedStore(kj::Own<BlockStore> inner, uint32_t store, LastCopyOracle& oracle)
      : inner_(kj::mv(inner)), watch_{*inner_, store, oracle} {
    oracle.opened(store, *inner_);
  }

  BlockStore& inner() { return *inner_; }

  kj::Promise<Errno> apply(BlockWrite write) override {
    auto block = write.block;
    watch_.oracle.updating(watch_.store, block, write.at);
    return watch_.afterChange(block, inner_->apply(kj::mv(write)));
  }
  void commit(BlockId block, BlockVersion at) override {
    inner_->commit(block, at);
    watch_.oracle.committed(block, at);
  }
  kj::Promise<Outcome<kj::Own<BlockInstall>>> install(BlockId block, uint32_t length,
                                                      InstallOptions options) override {
    using Opened = Outcome<kj::Own<BlockInstall>>;
    return inner_->install(block, length, kj::mv(options)).then([this, block](Opened opened) {
      if (!opened.ok()) return opened;
      return Opened(kj::heap<WatchedInstall>(kj::mv(*opened), block, watch_));
    });
  }
  kj::Promise<Errno> erase(BlockId block) override {
    return watch_.afterChange(block, inner_->erase(block));
  }
  kj::Promise<Errno> sync() override {
    return inner_->sync().then([this, versions = watch_.oracle.unsynced(watch_.store)](Errno err) {
      if (err == Errno::OK) watch_.oracle.synced(watch_.store, versions);
      return err;
    });
  }
  kj::Promise<Outcome<BlockContents>> readAny(BlockId block, uint32_t offset,
                                              uint32_t bytes) override {
    return inner_->readAny(block, offset, bytes).then([this, block](Outcome<BlockContents> got) {
      watch_.afterRead(block, got.err());
      return got;
    });
  }
  kj::Promise<Errno> verify(BlockId block, UnitSet skipped) override {
    return inner_->verify(block, skipped).then([this, block](Errno err) {
      watch_.afterRead(block, err);
      return err;
    });
  }

  // The rest is passed on.
  kj::Promise<void> prefetch(BlockId first, uint32_t blocks) override {
    return inner_->prefetch(first, blocks);
  }
  kj::Maybe<StoredBlock> find(BlockId block) override { return inner_->find(block); }
  kj::Promise<Errno> reserve(const BlockWrite& write) override { return inner_->reserve(write); }
  void unreserve(BlockId block) override { inner_->unreserve(block); }
  kj::Promise<void> accept(BlockId block) override { return inner_->accept(block); }
  Outcome<kj::Array<kj::byte>> filled(BlockId block) override { return inner_->filled(block); }
  UnitSet allocated(BlockId block) override { return inner_->allocated(block); }
  UnitSet preallocated(BlockId block) override { return inner_->preallocated(block); }
  UnitSet lost(BlockId block) override { return inner_->lost(block); }
  kj::Promise<std::vector<SharedUnits>> sharing(BlockId block) override {
    return inner_->sharing(block);
  }
  kj::Promise<std::vector<SharedUnits>> sharers(BlockId block) override {
    return inner_->sharers(block);
  }
  uint64_t position(BlockId block) override { return inner_->position(block); }
  bool unsynced(BlockId block) override { return inner_->unsynced(block); }
  kj::Promise<void> awaitNeededSpace() override { return inner_->awaitNeededSpace(); }
  std::vector<BlockId> list(BlockId above, uint32_t blocksMax) override {
    return inner_->list(above, blocksMax);
  }
  std::vector<BlockId> uncertain() override { return inner_->uncertain(); }
  kj::Promise<std::vector<uint64_t>> sums(BlockId block, uint32_t firstUnit,
                                          uint32_t count) override {
    return inner_->sums(block, firstUnit, count);
  }
  uint64_t digest(BlockId block) override { return inner_->digest(block); }
  kj::Promise<Outcome<KnownDigests>> rangeDigests(BlockId first, uint8_t bits) override {
    return inner_->rangeDigests(first, bits);
  }
  kj::Promise<void> tidy(BlockId block) override { return inner_->tidy(block); }
  kj::Promise<bool> scrubIndex(bool fromStart) override { return inner_->scrubIndex(fromStart); }
  void endScrub() override { inner_->endScrub(); }
  RolledBackBlocks rolledBack() override { return inner_->rolledBack(); }
  void forgetRolledBack(const std::vector<BlockId>& blocks) override {
    inner_->forgetRolledBack(blocks);
  }
  StoreCondition condition() override { return inner_->condition(); }
  kj::Promise<void> nextDamage() override { return inner_->nextDamage(); }
  uint64_t since() override { return inner_->since(); }
  SpaceInfo space() override { return inner_->space(); }
  uint64_t reserveBytes() override { return inner_->reserveBytes(); }
  uint64_t blockCount() override { return inner_->blockCount(); }
  kj::Maybe<ChainBytes> held() override { return inner_->held(); }
  kj::Promise<void> broken() override { return inner_->broken(); }
  kj::Promise<void> close() override { return inner_->close(); }

 private:
  kj::Own<BlockStore> inner_;
  const StoreWatch watch_;
};

}  // namespace

kj::Own<BlockStore> watchStore(kj::Own<BlockStore> blocks, uint32_t store, LastCopyOracle& oracle) {
  return kj::heap<WatchedStore>(kj::mv(blocks), store, oracle);
}

BlockStore& unwatched(BlockStore& blocks) {
  auto* watched = dynamic_cast<WatchedStore*>(&blocks);
  return watched == nullptr ? blocks : watched->inner();
}

}  // namespace dfs
