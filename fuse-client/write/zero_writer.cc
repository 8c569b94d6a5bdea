#include "fuse-client/write/zero_writer.h"

#include "common/base/sparse.h"

#include <string.h>

namespace dfs {
namespace {

constexpr uint32_t kBlindZeroBytesMax = 16u << 10;  // written without asking where the holes are

kj::Array<kj::byte> zeroBytes(size_t bytes) {
  auto array = kj::heapArray<kj::byte>(bytes);
  memset(array.begin(), 0, array.size());
  return array;
}

}  // namespace

ZeroWriter::ZeroWriter(StorageClient& storage, Journals& journals, BlockWriter& blocks)
    : storage_(storage), journals_(journals), blocks_(blocks) {}

Task<Errno> ZeroWriter::allocateBlock(LeasedFile& leased, uint64_t index, uint32_t from,
                                      uint32_t to) {
  auto lock = co_await leased.lockBlock(index);
  if (!lock.ok()) co_return lock.err();
  auto err = co_await leased.loadRows(index, index);
  if (err != Errno::OK) co_return err;
  BlockUpdate change{.allocate = {from, to - from}};
  auto row = leased.map().plan(index, to).old;
  // A new block would share all of these units too.
  if (row.shared && to <= row.end && (row.holes.units() & unitsTouchedBy(change.allocate)).none())
    co_return Errno::OK;
  err = co_await leased.wait(blocks_.updateLocked(leased, index, kj::mv(change)));
  if (err == Errno::NOT_SUP) co_return co_await appendZeros(leased, index, from, to);
  if (err == Errno::OK) journals_.addDone(leased, FileChange::Kind::ALLOCATE, index, from, to);
  co_return err;
}

Task<Errno> ZeroWriter::erase(LeasedFile& leased, uint64_t index, uint32_t from, uint32_t to,
                              Space space) {
  auto lock = co_await leased.lockBlock(index);
  if (!lock.ok()) co_return lock.err();
  auto err = co_await leased.loadRows(index, index);
  to = kj::min(to, leased.map().endOf(index));
  if (err != Errno::OK || from >= to) co_return err;
  bool replacesAll = space == Space::ALLOCATED && from == 0 && to == leased.map().endOf(index);
  BlockUpdate change;
  if (!replacesAll) change.hole = {from, to - from};
  if (space == Space::ALLOCATED) change.allocate = {from, to - from};
  auto old = replacesAll ? BlockWriter::Old::CLEARED : BlockWriter::Old::KEPT;
  err = co_await leased.wait(blocks_.updateLocked(leased, index, kj::mv(change), old));
  if (err != Errno::NOT_SUP) co_return err;
  if (replacesAll) co_return co_await zeroWhole(leased, index);
  co_return co_await zeroPart(leased, index, from, to, space == Space::FREED);
}

Task<Errno> ZeroWriter::appendZeros(LeasedFile& leased, uint64_t index, uint32_t from,
                                    uint32_t to) {
  for (;;) {
    auto at = kj::max(from, leased.map().endOf(index));
    if (at >= to) co_return Errno::OK;
    auto data = zeroBytes(kj::min(to - at, kWriteBytesMax - at % kWriteBytesMax));
    auto err =
        co_await leased.wait(blocks_.updateLocked(leased, index, BlockUpdate::write(at, data)));
    if (err != Errno::OK) co_return err;
    journals_.addDone(leased, FileChange::Kind::ALLOCATE, index, at, at + data.size());
  }
}

Task<Errno> ZeroWriter::zeroWhole(LeasedFile& leased, uint64_t index) {
  // Its last bytes are written, all before them are forgotten by the storage daemons.
  auto end = leased.map().endOf(index);
  auto data = zeroBytes(kj::min(end, kUnitBytes));
  auto at = end - static_cast<uint32_t>(data.size());
  co_return co_await leased.wait(
      blocks_.updateLocked(leased, index, BlockUpdate::write(at, data), BlockWriter::Old::CLEARED));
}

Task<Errno> ZeroWriter::zeroPart(LeasedFile& leased, uint64_t index, uint32_t from, uint32_t to,
                                 bool punch) {
  // Holes stay holes: trimming a thin image must not fill the disks.
  kj::Array<kj::byte> filled;
  auto rowEnd = leased.map().endOf(index);
  if (to - from > kBlindZeroBytesMax) {
    auto block = leased.map().blockOf(index);
    auto map = co_await leased.file().storeRequests().track(
        block.chain(), storage_.reader().filled(block, rowEnd, leased.file().lease().view()));
    if (!leased.valid()) co_return Errno::IO;
    if (map.ok()) filled = kj::mv(*map);
  }
  while (from < to) {
    auto extent = nextDataExtent(filled, from / kUnitBytes * kUnitBytes, rowEnd, kUnitBytes);
    from = kj::max(from, extent.offset);
    if (from >= to) break;
    auto end = kj::min(to, extent.offset + extent.bytes);
    auto data = zeroBytes(kj::min(end - from, kWriteBytesMax - from % kWriteBytesMax));
    auto err = co_await leased.wait(
        blocks_.updateLocked(leased, index, BlockUpdate::write(from, data, punch)));
    if (err != Errno::OK) co_return err;
    from += static_cast<uint32_t>(data.size());
  }
  co_return Errno::OK;
}

}  // namespace dfs
