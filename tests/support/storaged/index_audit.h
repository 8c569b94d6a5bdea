#pragma once
// Recounts, from the layouts of a store's blocks, what its index keeps up to date.

#include "storaged/block/disk_block_store.h"

namespace dfs {

inline std::string auditIndex(BlockStore& store) {
  // What is wrong, or nothing.
  struct Slot {
    UnitSet once, twice;
    std::vector<BlockId> users;
    bool shared = true;
  };
  auto& index = kj::downcast<block::DiskBlockStore>(store).index();
  std::map<uint64_t, Slot> slots;
  auto blocks = store.list(BlockId(), UINT32_MAX);
  for (auto id : blocks) {
    auto record = index.find(id).orDefault(block::BlockRecord());
    auto placeless = ~record.layout.units();
    if (index.sums().where(id, placeless, block::occupiesDisk).any()) return "a unit has no place";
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

}  // namespace dfs
