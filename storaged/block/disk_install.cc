// Whole blocks that arrive in pieces.
//
// They go into a slot of their own; one intent switches the block to it. A crash before that leaves a slot that nobody names. A power
// cut after it may have lost bytes of the new slot: then replay goes back to what the block was before, and marks it doubtful.

#include "common/base/checksum.h"
#include "storaged/block/disk_block_store.h"

#include <kj/debug.h>

#include <algorithm>

namespace dfs::block {

class DiskInstall final : public BlockInstall {
 public:
  DiskInstall(DiskBlockStore& store, BlockId block, uint64_t slot)
      : store_(store), block_(block), slot_(slot) {}
  ~DiskInstall() noexcept(false) {
    if (finished_) return;
    store_.segments_.free(slot_, next_);
  }

  kj::Promise<Errno> write(uint32_t offset, Bytes data,
                           kj::ArrayPtr<const uint64_t> sums) override {
    if (offset % kUnitBytes != 0 || offset < next_ || data.size() == 0 ||
        offset >= bytesIn(slot_) || data.size() > bytesIn(slot_) - offset ||
        sums.size() != unitsTouched(offset, data.size())) {
      return Errno::INVAL;
    }
    return writeNow(offset, data, sums);
  }

  kj::Promise<Errno> finish(BlockVersion at, bool committed, uint32_t length,
                            RequestId request) override {
    return finishNow(at, committed, length, request);
  }

 private:
  Task<Errno> writeNow(uint32_t offset, Bytes data, kj::ArrayPtr<const uint64_t> sums) {
    uint32_t first = offset / kUnitBytes;
    uint32_t end = offset + static_cast<uint32_t>(data.size());
    if (sums_.size() < first + sums.size()) sums_.resize(first + sums.size(), 0);
    // Holes arrive as zeros. They stay holes: a sparse file must not fill the disk of its new copy.
    auto kept = sums_.begin() + first;
    std::replace_copy(sums.begin(), sums.end(), kept, zeroUnitSum(), uint64_t(0));
    size_t rest = data.size() % kUnitBytes;
    uint32_t whole = static_cast<uint32_t>(data.size() / kUnitBytes);
    for (uint32_t from = 0, to = 0; from < whole; from = ++to) {
      while (to < whole && sums_[first + to] != 0 && sums_[first + to] != kLostSum) ++to;
      if (to == from) continue;
      auto run = data.slice(from * kUnitBytes, to * kUnitBytes);
      auto err = co_await store_.segments_.write(slot_, offset + from * kUnitBytes, run);
      if (err != Errno::OK) co_return taken(err);
    }
    if (rest > 0 && sums.back() != kLostSum) {
      // The last unit of the block: what follows are zeros.
      auto unit = kj::heapArray<kj::byte>(kUnitBytes);
      memset(unit.begin(), 0, unit.size());
      memcpy(unit.begin(), data.end() - rest, rest);
      sums_.back() = checksum(unit);
      auto err = co_await store_.segments_.write(slot_, end - static_cast<uint32_t>(rest), unit);
      if (err != Errno::OK) co_return taken(err);
    }
    next_ = (end + kUnitBytes - 1) / kUnitBytes * kUnitBytes;
    co_return Errno::OK;
  }

  Errno taken(Errno err) {
    return err == Errno::NO_SPACE ? err : store_.fail(err, "installing a block");
  }

  Task<Errno> finishNow(BlockVersion at, bool committed, uint32_t length, RequestId request) {
    while (store_.gateClosed_) {
      auto open = store_.gateOpen();
      co_await kj::mv(open);
    }
    if (store_.failed_) co_return Errno::IO;
    DiskBlockStore::Busy busy(store_, block_);
    Intent intent;
    intent.kind = IntentKind::INSTALL;
    intent.block = block_;
    intent.record = {slot_, at, length, committed, false, request};
    intent.sums = sums_;
    auto r = intent.record;
    auto sequence = co_await store_.appendIntent(kj::mv(intent));
    if (!sequence.ok()) co_return sequence.err();
    finished_ = true;
    auto old = store_.record(block_);
    KJ_IF_MAYBE(o, old) {
      store_.segments_.free(o->slot, store_.storedBytes(block_));
    } else {
      ++store_.blockCount_;
    }
    store_.eraseSums(block_, 0);
    store_.putSums(block_, 0, kj::arrayPtr(sums_.data(), sums_.size()));
    store_.put(block_, r);
    store_.recent_.erase(block_);
    store_.small_.addMuch();
    store_.applied(*sequence, block_, true);
    co_return Errno::OK;
  }

  DiskBlockStore& store_;
  const BlockId block_;
  const uint64_t slot_;
  uint32_t next_ = 0;
  std::vector<uint64_t> sums_;
  bool finished_ = false;
};

kj::Promise<Outcome<kj::Own<BlockInstall>>> DiskBlockStore::install(BlockId block,
                                                                    uint32_t length) {
  using Result = Outcome<kj::Own<BlockInstall>>;
  if (failed_) return Result(Errno::IO);
  if (length > kBlockBytes) return Result(Errno::INVAL);
  if (!roomFor(length)) return Result(Errno::NO_SPACE);
  return Result(kj::Own<BlockInstall>(kj::heap<DiskInstall>(*this, block, segments_.take(length))));
}

}  // namespace dfs::block
