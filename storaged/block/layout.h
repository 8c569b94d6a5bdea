#pragma once
// Describes where the units of a block lie. Unit N is always at position N of a slot, but not all
// units need be in the same slot.
//
// Thread: any; values.

#include "common/base/unit_set.h"
#include "storaged/block/slots.h"

#include <map>
#include <utility>

namespace dfs::block {

using Place = std::pair<uint64_t, uint32_t>;  // slot, unit

struct Layout {
  std::map<uint64_t, UnitSet> slots;  // In a block's layout, these sets are disjoint.
  bool operator==(const Layout&) const = default;

  UnitSet units() const;
  UnitSet unitsOf(uint64_t slot) const;
  std::vector<uint64_t> fullestFirst() const;
  Layout only(const UnitSet& units) const;  // Omits the slots that this leaves empty.
  void keepOnly(const UnitSet& units);      // Like only(), but in place.
  Layout without(const Layout& other) const;
  // The result keeps each slot that `other` does not name, even an empty one.
  void add(const Layout& other);
};

}  // namespace dfs::block
