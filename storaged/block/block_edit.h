#pragma once
// What a BlockWrite does to the contents of a block, in whole units. It knows nothing of where they go.
//
// Thread: the loop's. Owner: the update, which keeps the write and its bytes alive.

#include "storaged/block/new_units.h"

namespace dfs::block {

class BlockEdit {
 public:
  BlockEdit(const BlockWrite& write, uint32_t oldLength);  // throws if the write is out of bounds

  uint32_t length() const { return length_; }
  const UnitSet& touched() const { return touched_; }  // by its data
  const UnitSet& lost() const { return lost_; }
  const UnitSet& cleared() const {
    return cleared_;
  }                          // they lose their contents, and their space unless they are written
  bool onlyShrinks() const;  // it must get through on a full disk (R5)

  // Building the units: merge() each partial one that is touched or has a sum, then finish().
  const UnitSet& partial() const { return partial_; }
  bool keepsBytesOf(uint32_t unit) const;  // if not, it is not read: it may be lost
  void merge(uint32_t unit, kj::Array<kj::byte> old);
  NewUnits finish();

 private:
  const BlockWrite& write_;
  std::vector<BlockSpan> spans_;
  uint32_t oldLength_, length_;
  UnitSet touched_, lost_, cleared_, partial_;
  NewUnits units_;
};

}  // namespace dfs::block
