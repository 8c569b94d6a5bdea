#pragma once
// Caches the verified contents of the checksum slots that reads have used lately (B10).
//
// Thread: the loop's. Owner: SumSlots.
// Invariants:
//   1. An entry is found only with the checksum that a block's record has of it, so no entry is
//      ever stale, and a slot that is freed or reused needs no invalidation.
//   2. It holds at most kSlotsMax entries, of up to 8 KiB each.

#include "common/base/oldest.h"
#include "storaged/block/format.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

namespace dfs::block {

class SumsCache {
 public:
  static constexpr size_t kSlotsMax = 1024;

  const std::vector<uint64_t>* find(const SumsEntry& entry) {
    // Returns the checksums of entry.data, valid until the next insert(), or null if they are not
    // cached.
    auto found = slots_.find({entry.slot, entry.checksum});
    if (found == slots_.end() || found->second.sums.size() != entry.data.count()) return nullptr;
    found->second.lastUse = ++uses_;
    return &found->second.sums;
  }

  void insert(const SumsEntry& entry, std::vector<uint64_t> sums) {
    if (slots_.size() >= kSlotsMax) {
      auto lastUse = [](const Slot& slot) { return slot.lastUse; };
      for (const auto& key : oldestKeys(slots_, kSlotsMax / 8, lastUse)) slots_.erase(key);
    }
    slots_[{entry.slot, entry.checksum}] = {std::move(sums), ++uses_};
  }

 private:
  struct Slot {
    std::vector<uint64_t> sums;
    uint64_t lastUse = 0;
  };

  std::map<std::pair<uint64_t, uint64_t>, Slot> slots_;  // by slot and checksum
  uint64_t uses_ = 0;
};

}  // namespace dfs::block
