#pragma once
// A BlockStore in memory, for tests. What it holds lies in a MemoryBlocks that outlives it, as a
// disk outlives a process: dropping the store is kill -9.
//
// Thread: the loop's. Owner: the test. Each call takes a little virtual time, so that others come in
// between. A block that has a base is a full copy of it: no units are shared.

#include "common/base/checksum.h"
#include "storaged/block/block_store.h"

#include <map>
#include <memory>
#include <set>
#include <string>

namespace dfs {

struct MemoryBlocks {
  struct Block {
    StoredBlock state;
    std::string bytes;
    bool synced = false;
    bool bad = false;  // reads are CORRUPT
    UnitSet allocated;
  };
  std::map<BlockId, Block> blocks;
  std::set<BlockId> reserved;
  uint64_t since = 1;
  uint64_t capacity = uint64_t(1) << 40;
  uint64_t applies = 0;
  uint64_t applyMs = 0, reserveMs = 0;  // that each takes longer
  uint64_t syncs = 0;
  bool failed = false;

  uint64_t used() const {
    uint64_t count = blocks.size();
    for (auto block : reserved) count += !blocks.contains(block);
    return count * kBlockBytes;
  }
};

class MemoryBlockStore final : public BlockStore {
 public:
  MemoryBlockStore(Env& env, std::shared_ptr<MemoryBlocks> disk) : env_(env), disk_(kj::mv(disk)) {
    disk_->reserved.clear();
  }

  kj::Maybe<StoredBlock> find(BlockId block) override {
    auto it = disk_->blocks.find(block);
    if (it == disk_->blocks.end()) return nullptr;
    return it->second.state;
  }
  kj::Promise<Errno> reserve(const BlockWrite& write) override {
    bool need = disk_->blocks.count(write.block) == 0 && disk_->reserved.count(write.block) == 0;
    if (need && disk_->used() + kBlockBytes > disk_->capacity) return Errno::NO_SPACE;
    disk_->reserved.insert(write.block);
    return delay(disk_->reserveMs).then([]() { return Errno::OK; });
  }
  void unreserve(BlockId block) override { disk_->reserved.erase(block); }
  kj::Promise<Errno> apply(BlockWrite write) override {
    auto done = env_.clock.timer().afterDelay(disk_->applyMs * kj::MILLISECONDS).then([this]() {
      return delay();
    });
    return done.then([this, write]() -> Errno {
      if (disk_->failed) return Errno::IO;
      disk_->reserved.erase(write.block);
      bool need = disk_->blocks.count(write.block) == 0;
      if (need && disk_->used() + kBlockBytes > disk_->capacity) return Errno::NO_SPACE;
      bool copies = write.base != BlockId();
      if (copies && find(write.base) == nullptr) return Errno::NO_BLOCK;
      KJ_REQUIRE(!copies || need);
      auto spans = write.spans;
      if (spans.empty() && write.data.size() != 0)
        spans.push_back({write.offset, static_cast<uint32_t>(write.data.size())});
      auto& old = disk_->blocks[copies ? write.base : write.block];
      for (auto span : spans) {
        if (old.bad && unitsTouchedBy(span) != unitsCoveredBy(span)) return Errno::CORRUPT;
      }
      auto& b = disk_->blocks[write.block];
      if (copies) b = old;
      edit(b, write, spans);
      b.bad = b.bad || write.lostEnd != 0;
      b.state.at = write.at;
      b.state.committed = false;
      b.state.request = write.request;
      b.state.length = static_cast<uint32_t>(b.bytes.size());
      b.synced = false;
      ++disk_->applies;
      return Errno::OK;
    });
  }
  void commit(BlockId block, BlockVersion at) override {
    auto it = disk_->blocks.find(block);
    if (it != disk_->blocks.end() && it->second.state.at == at) it->second.state.committed = true;
  }
  kj::Promise<void> accept(BlockId block) override {
    disk_->blocks[block].state.doubtful = false;
    return kj::READY_NOW;
  }
  kj::Promise<Outcome<BlockContents>> readAny(BlockId block, uint32_t offset,
                                              uint32_t bytes) override {
    return delay().then([this, block, offset, bytes]() -> Outcome<BlockContents> {
      auto it = disk_->blocks.find(block);
      if (it == disk_->blocks.end()) return Errno::NO_BLOCK;
      if (it->second.bad || it->second.state.doubtful) return Errno::CORRUPT;
      auto& all = it->second.bytes;
      size_t from = kj::min(size_t(offset), all.size());
      size_t n = kj::min(size_t(bytes), all.size() - from);
      BlockPiece piece;
      piece.data = kj::heapArray<kj::byte>(reinterpret_cast<const kj::byte*>(all.data()) + from, n);
      if (n > 0) piece.sums = unitSums(offset, piece.data);
      return BlockContents(kj::mv(piece));
    });
  }
  Outcome<kj::Array<kj::byte>> filled(BlockId block) override {
    auto it = disk_->blocks.find(block);
    if (it == disk_->blocks.end()) return Errno::NO_BLOCK;
    return toBitmap(filledIn(it->second.bytes));
  }
  UnitSet allocated(BlockId block) override {
    auto it = disk_->blocks.find(block);
    return it == disk_->blocks.end() ? UnitSet() : it->second.allocated;
  }
  UnitSet preallocated(BlockId block) override { return {}; }
  UnitSet lost(BlockId block) override { return {}; }
  kj::Promise<std::vector<SharedUnits>> sharing(BlockId block) override {
    return std::vector<SharedUnits>();
  }
  kj::Promise<void> prefetch(BlockId first, uint32_t blocks) override { return kj::READY_NOW; }
  kj::Promise<Outcome<KnownDigests>> rangeDigests(BlockId first, uint8_t bits) override {
    return Outcome<KnownDigests>(KnownDigests());
  }
  kj::Promise<void> tidy(BlockId block) override { return kj::READY_NOW; }
  kj::Promise<bool> scrubIndex(bool fromStart) override { return false; }
  void endScrub() override {}
  StoreCondition condition() override { return {}; }
  kj::Promise<void> nextDamage() override { return kj::NEVER_DONE; }
  uint64_t position(BlockId block) override { return block.value; }
  kj::Promise<Errno> sync() override {
    std::set<BlockId> now;
    for (auto& b : disk_->blocks) now.insert(b.first);
    return delay().then([this, now]() -> Errno {
      if (disk_->failed) return Errno::IO;
      ++disk_->syncs;
      for (auto b : now) {
        auto it = disk_->blocks.find(b);
        if (it != disk_->blocks.end()) it->second.synced = true;
      }
      return Errno::OK;
    });
  }
  bool unsynced(BlockId block) override {
    auto it = disk_->blocks.find(block);
    return it != disk_->blocks.end() && !it->second.synced;
  }
  kj::Promise<Outcome<kj::Own<BlockInstall>>> install(BlockId block, uint32_t length,
                                                      InstallOptions options) override {
    KJ_REQUIRE(options.label.empty(), "cold blocks are tested with the real store");
    bool need = disk_->blocks.count(block) == 0;
    if (need && disk_->used() + kBlockBytes > disk_->capacity) {
      return Outcome<kj::Own<BlockInstall>>(Errno::NO_SPACE);
    }
    kj::Own<BlockInstall> own = kj::heap<Install>(*this, block);
    return Outcome<kj::Own<BlockInstall>>(kj::mv(own));
  }
  kj::Promise<Errno> erase(BlockId block) override {
    disk_->blocks.erase(block);
    return soon(Errno::OK);
  }
  std::vector<BlockId> list(BlockId above, uint32_t blocksMax) override {
    std::vector<BlockId> all;
    for (auto it = disk_->blocks.upper_bound(above); it != disk_->blocks.end(); ++it) {
      if (all.size() == blocksMax) break;
      all.push_back(it->first);
    }
    return all;
  }
  std::vector<BlockId> uncertain() override {
    std::vector<BlockId> all;
    for (auto& b : disk_->blocks) {
      if (!b.second.state.committed || b.second.state.doubtful) all.push_back(b.first);
    }
    return all;
  }
  kj::Promise<std::vector<uint64_t>> sums(BlockId block, uint32_t firstUnit,
                                          uint32_t count) override {
    auto bytes = disk_->blocks.at(block).bytes;
    bytes.resize(size_t(firstUnit + count) * kUnitBytes);
    auto all = unitSums(0, Bytes(reinterpret_cast<const kj::byte*>(bytes.data()), bytes.size()));
    return std::vector(all.begin() + firstUnit, all.end());
  }
  uint64_t digest(BlockId block) override {
    auto& b = disk_->blocks.at(block);
    return checksum(Bytes(reinterpret_cast<const kj::byte*>(b.bytes.data()), b.bytes.size()));
  }
  kj::Promise<Errno> verify(BlockId block, UnitSet skipped) override {
    auto it = disk_->blocks.find(block);
    if (it == disk_->blocks.end()) return Errno::NO_BLOCK;
    return it->second.bad ? Errno::CORRUPT : Errno::OK;
  }
  uint64_t since() override { return disk_->since; }
  SpaceInfo space() override {
    auto used = kj::min(disk_->used(), disk_->capacity);
    return {disk_->capacity, disk_->capacity - used};
  }
  uint64_t reserveBytes() override { return 0; }
  uint64_t blockCount() override { return disk_->blocks.size(); }
  kj::Maybe<ChainBytes> held() override {
    ChainBytes all;
    for (auto& [id, block] : disk_->blocks) all[id.chain()] += block.state.length;
    return all;
  }
  kj::Promise<void> broken() override { return kj::NEVER_DONE; }
  kj::Promise<void> close() override { return kj::READY_NOW; }

 private:
  class Install final : public BlockInstall {
   public:
    Install(MemoryBlockStore& store, BlockId block) : store_(store), block_(block) {}
    kj::Promise<UnitSet> share(std::vector<SharedUnits> offers) override { return UnitSet(); }
    kj::Promise<Errno> allocate(UnitSet units) override {
      allocated_ = units;
      return store_.soon(Errno::OK);
    }
    kj::Promise<Errno> write(uint32_t offset, Bytes data,
                             kj::ArrayPtr<const uint64_t> sums) override {
      for (auto sum : sums) lost_ = lost_ || sum == kLostSum;
      bytes_.resize(offset);
      bytes_.append(reinterpret_cast<const char*>(data.begin()), data.size());
      return store_.soon(Errno::OK);
    }
    kj::Promise<Errno> finish(BlockVersion at, bool committed, uint32_t length,
                              RequestId request) override {
      bytes_.resize(length);
      auto& b = store_.disk_->blocks[block_];
      b.bytes = bytes_;
      b.allocated = allocated_ | filledIn(bytes_);
      b.state = {at, committed, false, length, request};
      b.synced = false;
      b.bad = lost_;
      ++store_.disk_->applies;
      return store_.soon(Errno::OK);
    }

   private:
    MemoryBlockStore& store_;
    const BlockId block_;
    std::string bytes_;
    UnitSet allocated_;
    bool lost_ = false;
  };

  static UnitSet filledIn(const std::string& bytes) {
    UnitSet units;
    for (auto at = bytes.find_first_not_of('\0'); at != std::string::npos;) {
      units.set(at / kUnitBytes);
      at = bytes.find_first_not_of('\0', (at / kUnitBytes + 1) * kUnitBytes);
    }
    return units;
  }
  static void edit(MemoryBlocks::Block& b, const BlockWrite& write,
                   const std::vector<BlockSpan>& spans) {
    if (write.clearFrom < b.bytes.size()) b.bytes.resize(write.clearFrom);
    b.allocated &= unitRange(0, unitsUpTo(write.clearFrom));
    for (size_t i = write.hole.offset; i < write.hole.end() && i < b.bytes.size(); ++i)
      b.bytes[i] = 0;
    auto punched = unitsTouchedBy(write.hole);
    if (punched.any()) b.allocated &= ~punched | filledIn(b.bytes);
    auto next = write.data.begin();
    for (auto span : spans) {
      if (b.bytes.size() < span.end()) b.bytes.resize(span.end());
      memcpy(&b.bytes[span.offset], next, span.bytes);
      next += span.bytes;
      b.allocated |= unitsTouchedBy(span);
      if (write.punch) b.allocated &= ~unitsTouchedBy(span) | filledIn(b.bytes);
    }
    if (b.bytes.size() < write.allocate.end()) b.bytes.resize(write.allocate.end());
    b.allocated |= unitsTouchedBy(write.allocate);
  }

  kj::Promise<void> delay(uint64_t extraMs = 0) {
    auto us = 10 + env_.random.below(200) + extraMs * 1000;
    return env_.clock.timer().afterDelay(us * kj::MICROSECONDS);
  }
  kj::Promise<Errno> soon(Errno err) {
    return delay().then([err]() { return err; });
  }

  Env& env_;
  std::shared_ptr<MemoryBlocks> disk_;
};

}  // namespace dfs
