#include "storaged/block/layout.h"

#include <algorithm>

namespace dfs::block {

UnitSet Layout::units() const {
  UnitSet all;
  for (auto& [slot, here] : slots) all |= here;
  return all;
}

UnitSet Layout::unitsOf(uint64_t slot) const {
  auto found = slots.find(slot);
  return found == slots.end() ? UnitSet() : found->second;
}

std::vector<uint64_t> Layout::fullestFirst() const {
  std::vector<uint64_t> order;
  order.reserve(slots.size());
  for (auto& [slot, here] : slots) order.push_back(slot);
  std::sort(order.begin(), order.end(), [this](uint64_t a, uint64_t b) {
    return std::pair(slots.at(b).count(), a) < std::pair(slots.at(a).count(), b);
  });
  return order;
}

Layout Layout::only(const UnitSet& units) const {
  Layout part;
  for (auto& [slot, here] : slots) {
    if (auto left = here & units; left.any()) part.slots[slot] = left;
  }
  return part;
}

void Layout::keepOnly(const UnitSet& units) {
  for (auto& [slot, here] : slots) here &= units;
  std::erase_if(slots, [](const auto& entry) { return entry.second.none(); });
}

Layout Layout::without(const Layout& other) const {
  Layout rest;
  for (auto& [slot, here] : slots) {
    auto left = here & ~other.unitsOf(slot);
    if (left.any() || !other.slots.contains(slot)) rest.slots[slot] = left;
  }
  return rest;
}

void Layout::add(const Layout& other) {
  for (auto& [slot, here] : other.slots) slots[slot] |= here;
}

}  // namespace dfs::block
