#pragma once
// Computes what a BlockWrite does to the contents of a block, in whole units. It knows nothing of
// where the units are stored.
//
// Thread: the loop's. Owner: the update, which keeps the write and its bytes alive.

#include "storaged/block/new_units.h"

namespace dfs::block {

class BlockEdit {
 public:
  BlockEdit(const BlockWrite& write, uint32_t oldLength);  // Throws if the write is out of bounds.

  uint32_t length() const { return length_; }
  const UnitSet& touched() const { return touched_; }  // The units that the write's data touches.
  const UnitSet& lost() const { return lost_; }
  const UnitSet& cleared() const { return cleared_; }
  // These units lose their contents, and also their space unless they are written.

  bool onlyShrinks() const;  // Such a write must succeed even on a full disk (R5).

  // To build the units, call merge() for each partial unit that is touched or has a checksum, and
  // then finish().
  const UnitSet& partial() const { return partial_; }
  bool keepsBytesOf(uint32_t unit) const;
  // Returns whether any old bytes of the unit remain. If not, the unit is not read, because it may
  // be lost.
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
