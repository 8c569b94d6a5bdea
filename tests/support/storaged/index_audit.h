#pragma once
// Recomputes, from the layouts of a store's blocks, the counts that its index maintains
// incrementally, and compares the two.

#include "storaged/block/disk_block_store.h"

namespace dfs {

inline std::string auditIndex(BlockStore& store) {
  // Returns the first discrepancy, or "".
  struct Slot {
    UnitSet once, twice;
    std::vector<BlockId> users;
    bool shared = true;
  };
  auto& parts = kj::downcast<block::DiskBlockStore>(store).parts();
  auto& index = parts.index;
  block::FreeSlots free(parts.kv);
  std::map<uint64_t, Slot> slots;
  auto blocks = store.list(BlockId(), UINT32_MAX);
  for (auto id : blocks) {
    auto record = index.find(id).orDefault(block::BlockRecord());
    auto placeless = ~record.layout.units();
    auto sums = index.describeSums(id, record);
    if (((sums.data | sums.zeros) & placeless).any()) return "a unit has no place";
    if (sums.slot != 0 && (slots.contains(sums.slot) || free.count(sums.slot, sums.slot + 1) != 0))
      return "the slot of a block's sums is not its own";
    if (sums.slot != 0) slots[sums.slot].shared = false;
    for (auto& [number, units] : record.layout.slots) {
      auto& slot = slots[number];
      slot.twice |= slot.once & units;
      slot.once |= units;
      slot.users.push_back(id);
      slot.shared = slot.shared && record.shared;
    }
  }
  ChainBytes held;
  for (auto& [number, slot] : slots) {
    if (free.count(number, number + 1) != 0) return "a free slot is in use";
    if (slot.once.any()) held[slot.users[0].chain()] += slot.once.count() * kUnitBytes;
    if (!slot.shared && slot.users.size() > 1) return "an unshared slot has several blocks";
    if (!slot.shared) slot = {};
    auto& kept = index.shared();
    if (kept.referenced(number) != slot.once || kept.referenced(number, 2) != slot.twice ||
        kept.users(number) != slot.users)
      return "the references to a slot are miscounted";
  }
  auto totals = store.held();
  return KJ_ASSERT_NONNULL(totals) == held && store.blockCount() == blocks.size()
             ? ""
             : "the totals are miscounted";
}

inline std::string auditSlots(BlockStore& store) {
  // Checks that each slot that was ever allocated is in use or free. REQUIRES: the store is idle.
  auto& parts = kj::downcast<block::DiskBlockStore>(store).parts();
  std::set<uint64_t> used;
  for (auto id : store.list(BlockId(), UINT32_MAX)) {
    auto record = parts.index.find(id).orDefault(block::BlockRecord());
    for (const auto& entry : record.layout.slots) used.insert(entry.first);
    if (record.sums && record.sums->slot != 0) used.insert(record.sums->slot);
  }
  auto accounted = used.size();
  uint64_t taken = 0;
  for (auto end : parts.pool.ends()) {
    auto first = block::firstSlot(block::kindOf(end));
    taken += end - first;
    accounted += block::FreeSlots(parts.kv).count(first, end);
  }
  return accounted == taken ? "" : "slots are neither used nor free";
}

}  // namespace dfs
