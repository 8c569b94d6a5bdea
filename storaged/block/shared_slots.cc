#include "storaged/block/shared_slots.h"

namespace dfs::block {

UnitCounts SharedSlots::counts(uint64_t slot) const {
  auto found = kv_.get(kCountTable, bytesOf(slotKey(slot)));
  KJ_IF_MAYBE(bytes, found) return decodeCounts(*bytes);
  return {{kUnitsPerBlock, 0}};
}

UnitSet SharedSlots::referenced(uint64_t slot, uint32_t byAtLeast) const {
  UnitSet units;
  uint32_t first = 0;
  for (auto run : counts(slot)) {
    if (run.blocks >= byAtLeast) units |= unitRange(first, run.end);
    first = run.end;
  }
  return units;
}

std::vector<BlockId> SharedSlots::users(uint64_t slot, size_t max) const {
  std::vector<BlockId> blocks;
  auto prefix = slotKey(slot);
  for (auto c = kv_.from(kUserTable, bytesOf(prefix)); c->valid() && blocks.size() < max;
       c->next()) {
    auto key = c->key();
    if (key.slice(0, prefix.size()) != bytesOf(prefix)) break;
    blocks.push_back(blockOfKey(key.slice(prefix.size(), key.size())));
  }
  return blocks;
}

int64_t SharedSlots::change(BlockId block, const Layout& before, const Layout& after) {
  auto differing = before.without(after);
  differing.add(after.without(before));
  int64_t grown = 0;
  for (auto& [slot, units] : differing.slots) {
    grown += recount(slot, before.unitsOf(slot), after.unitsOf(slot));
    auto key = slotKey(slot) + recordKey(block);
    if (!before.slots.contains(slot)) kv_.put(kUserTable, bytesOf(key), bytesOf(""));
    if (!after.slots.contains(slot)) kv_.erase(kUserTable, bytesOf(key));
  }
  return grown;
}

int64_t SharedSlots::recount(uint64_t slot, const UnitSet& before, const UnitSet& after) {
  UnitCounts now;
  int64_t grown = 0;
  uint32_t unit = 0;
  for (auto run : counts(slot)) {
    for (; unit < run.end; ++unit) {
      KJ_ASSERT(run.blocks > 0 || !before[unit], "a block's unit is not counted", slot, unit);
      uint32_t blocks = run.blocks + after[unit] - before[unit];
      grown += (blocks > 0) - (run.blocks > 0);
      if (now.empty() || now.back().blocks != blocks) now.push_back({0, blocks});
      now.back().end = unit + 1;
    }
  }
  if (now.size() == 1 && now[0].blocks == 0) {
    kv_.erase(kCountTable, bytesOf(slotKey(slot)));
  } else {
    kv_.put(kCountTable, bytesOf(slotKey(slot)), bytesOf(encode(now)));
  }
  return grown;
}

}  // namespace dfs::block
