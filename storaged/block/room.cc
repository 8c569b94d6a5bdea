#include "storaged/block/room.h"

#include "common/storage/disk_shares.h"

namespace dfs::block {
namespace {

constexpr uint64_t kRefusedMs = 1'000;  // so long a disk counts as full that has refused a write
constexpr uint64_t kSparedShare = 16;
constexpr uint64_t kIndexDiskKnownMs = 1'000, kIndexDiskFloorBytesMax = 256U << 20;

}  // namespace

Room::Room(Env& env, SlotPool& pool, UnitAllocator& allocator, CheckpointTrigger& checkpoint)
    : env_(env),
      pool_(pool),
      allocator_(allocator),
      checkpoint_(checkpoint),
      floorBytes_(storeFloorOf(space().totalBytes)) {}

SpaceInfo Room::space() {
  auto disk = env_.disk.space();
  if (!disk.ok()) return {0, 0};
  if (env_.clock.bootMs() < refusedUntilMs_ || isIndexDiskFull())
    return {disk->totalBytes, 0, disk->isOutOfInodes};
  auto keptBytes =
      std::min(pool_.keptBytes(), disk->totalBytes - std::min(disk->freeBytes, disk->totalBytes));
  return {disk->totalBytes, disk->freeBytes + keptBytes, disk->isOutOfInodes};
}

bool Room::isIndexDiskFull() {
  auto nowMs = env_.clock.bootMs();
  if (nowMs < indexDiskKnownUntilMs_) return isIndexDiskFull_;
  indexDiskKnownUntilMs_ = nowMs + kIndexDiskKnownMs;
  auto disk = env_.disk.spaceElsewhere("index");
  isIndexDiskFull_ = disk.ok() && disk->freeBytes < std::min(storeFloorOf(disk->totalBytes),
                                                             kIndexDiskFloorBytesMax);
  return isIndexDiskFull_;
}

bool Room::fits(uint64_t bytes, uint64_t loanBytes) {
  auto floorBytes = floorBytes_ - kj::min(loanBytes, floorBytes_ / 2);
  if (bytes == 0 || space().freeBytes >= floorBytes + reservedBytes_ + bytes) return true;
  if (allocator_.hasDropped()) checkpoint_.now();
  return false;
}

bool Room::canSpare(uint64_t bytes) {
  auto lent = allocator_.droppedBytes() + bytes;
  return space().freeBytes >= 2 * floorBytes_ + reservedBytes_ + kSparedShare * lent;
}

bool Room::reserve(BlockId block, uint64_t bytes) {
  unreserve(block);
  if (!fits(bytes)) return false;
  reserved_[block] = bytes;
  reservedBytes_ += bytes;
  return true;
}

bool Room::unreserve(BlockId block) {
  auto reservation = reserved_.extract(block);
  if (reservation) reservedBytes_ -= reservation.mapped();
  return !reservation.empty();
}

void Room::noteRefusal() {
  refusedUntilMs_ = env_.clock.bootMs() + kRefusedMs;
}

}  // namespace dfs::block
