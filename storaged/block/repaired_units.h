#pragma once
// Remembers which blocks have replaced bad shared units by good copies, so that the other blocks
// that refer to the bad units can share these copies (B6). Entries are only hints, and the caller
// compares the bytes. A forgotten entry costs one more copy.
//
// Thread: the loop's. Owner: DiskBlockStore.

#include "common/base/ids.h"
#include "storaged/block/layout.h"

#include <map>

namespace dfs::block {

class RepairedUnits {
 public:
  void note(BlockId block, const Layout& badPlaces) {
    while (bySlot_.size() >= kEntriesMax) bySlot_.erase(bySlot_.begin());
    for (auto& [slot, units] : badPlaces.slots) bySlot_.emplace(slot, Copy{block, units});
  }

  std::map<BlockId, UnitSet> copiesOf(const Layout& places) const {
    std::map<BlockId, UnitSet> copies;
    for (auto& [slot, units] : places.slots) {
      for (auto [entry, end] = bySlot_.equal_range(slot); entry != end; ++entry)
        copies[entry->second.block] |= entry->second.units & units;
    }
    return copies;
  }

 private:
  static constexpr size_t kEntriesMax = 16'384;

  struct Copy {
    BlockId block;
    UnitSet units;
  };
  std::multimap<uint64_t, Copy> bySlot_;  // Keyed by the slot of the bad units.
};

}  // namespace dfs::block
