#include "storaged/block/free_slots.h"

namespace dfs::block {
namespace {

uint64_t bitmapStart(uint64_t slot) {
  return slot - slot % kUnitsPerBlock;
}

UnitSet bitsWithin(uint64_t first, uint64_t end) {
  // Of these slots, in the bitmap of the first.
  auto start = bitmapStart(first);
  return unitRange(first - start, std::min<uint64_t>(end - start, kUnitsPerBlock));
}

}  // namespace

kj::Promise<void> FreeSlots::prefetch(uint64_t slot) {
  return kv_.prefetch(kFreeTable, slotKey(bitmapStart(slot)));
}

UnitSet FreeSlots::bitmap(uint64_t slot) {
  auto found = kv_.get(kFreeTable, bytesOf(slotKey(bitmapStart(slot))));
  KJ_IF_MAYBE(bytes, found) return Decoder(*bytes).getUnits();
  return {};
}

void FreeSlots::store(uint64_t slot, const UnitSet& bits) {
  auto key = slotKey(bitmapStart(slot));
  if (bits.none()) {
    kv_.erase(kFreeTable, bytesOf(key));
  } else {
    kv_.put(kFreeTable, bytesOf(key), bytesOf(Encoder().putUnits(bits).finish()));
  }
}

void FreeSlots::add(uint64_t first, uint64_t end) {
  auto& noneBelow = noneBelow_[kindOf(first)];
  noneBelow = std::min(noneBelow, first);
  for (auto slot = first; slot < end; slot = bitmapStart(slot) + kUnitsPerBlock)
    store(slot, bitmap(slot) | bitsWithin(slot, end));
}

bool FreeSlots::remove(uint64_t slot) {
  auto bits = bitmap(slot);
  if (!bits[slot % kUnitsPerBlock]) return false;
  store(slot, bits.reset(slot % kUnitsPerBlock));
  return true;
}

std::optional<uint64_t> FreeSlots::lowest(uint64_t from) {
  auto kind = kindOf(from);
  auto& noneBelow = noneBelow_[kind];
  if (noneBelow == UINT64_MAX) return std::nullopt;
  bool isFirst = from <= std::max(noneBelow, firstSlot(kind));
  from = std::max(from, noneBelow);
  for (auto at = kv_.from(kFreeTable, bytesOf(slotKey(bitmapStart(from)))); at->valid();
       at->next()) {
    auto start = blockOfKey(at->key()).value;
    if (kindOf(start) != kind) break;
    auto bits = Decoder(at->value()).getUnits() & bitsWithin(std::max(start, from), UINT64_MAX);
    if (bits.none()) continue;
    auto slot = start + runsOf(bits).front().first;
    if (isFirst) noneBelow = slot;
    return slot;
  }
  if (isFirst) noneBelow = UINT64_MAX;
  return std::nullopt;
}

uint64_t FreeSlots::runEnd(uint64_t first, uint64_t limit) {
  for (auto slot = first; slot < limit; slot = bitmapStart(slot) + kUnitsPerBlock) {
    auto used = ~bitmap(slot) & bitsWithin(slot, limit);
    if (used.any()) return bitmapStart(slot) + runsOf(used).front().first;
  }
  return limit;
}

uint64_t FreeSlots::count(uint64_t first, uint64_t end) {
  uint64_t free = 0;
  for (auto slot = first; slot < end; slot = bitmapStart(slot) + kUnitsPerBlock)
    free += (bitmap(slot) & bitsWithin(slot, end)).count();
  return free;
}

}  // namespace dfs::block
