// The room that updates need: whether there is some, and what is reserved.

#include "common/base/checksum.h"
#include "storaged/block/disk_block_store.h"

namespace dfs::block {

uint64_t DiskBlockStore::bytesWanted(const BlockWrite& write) {
  auto block = write.block;
  auto offset = write.offset;
  auto bytes = write.data.size();
  uint32_t count = unitsTouched(offset, bytes);
  auto found = record(block);
  if (found == nullptr) return uint64_t(count) * kUnitBytes;
  auto& r = KJ_ASSERT_NONNULL(found);
  if (offset + bytes > bytesIn(r.slot))
    return (uint64_t(unitsTouched(0, r.length)) + count) * kUnitBytes;  // it moves
  bool trims = count == 1 && write.clearFrom == offset + bytes && write.clearFrom < r.length;
  if (trims) return 0;  // it must get through on a full disk (R5)
  uint64_t wanted = 0;
  for (auto sum : sums(block, offset / kUnitBytes, count))
    wanted += sum == 0 || sum == kLostSum ? kUnitBytes : 0;
  return wanted;
}

bool DiskBlockStore::shortOfRoom() {
  return space().freeBytes < 2 * reserveBytes_;
}

bool DiskBlockStore::roomFor(uint64_t bytes) {
  if (bytes == 0) return true;
  bool room = space().freeBytes >= reserveBytes_ + reservedBytes_ + bytes;
  if (!room && segments_.freedCount() > 0) wantCheckpoint();  // gives space back
  return room;
}

kj::Promise<Errno> DiskBlockStore::reserve(const BlockWrite& write) {
  if (failed_) return Errno::IO;
  unreserve(write.block);
  uint64_t bytes = bytesWanted(write);
  if (!roomFor(bytes)) return Errno::NO_SPACE;
  reserved_[write.block] = bytes;
  reservedBytes_ += bytes;
  return Errno::OK;
}

void DiskBlockStore::unreserve(BlockId block) {
  auto found = reserved_.find(block);
  if (found == reserved_.end()) return;
  reservedBytes_ -= found->second;
  reserved_.erase(found);
}

}  // namespace dfs::block
