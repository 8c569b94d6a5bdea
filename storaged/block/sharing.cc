#include "storaged/block/sharing.h"

namespace dfs::block {

Layout sharedPart(BlockIndex& index, const BlockRecord& record) {
  if (!record.shared) return {};
  UnitSet shared;
  for (auto& [slot, units] : record.layout.slots)
    shared |= units & index.shared().referenced(slot, 2);
  return record.layout.only(shared);
}

std::vector<SharedUnits> describeSharing(BlockIndex& index, BlockId block) {
  auto shared = sharedPart(index, index.peek(block).orDefault(BlockRecord()));
  std::set<BlockId> lower, higher;
  for (auto& [slot, units] : shared.slots) {
    for (auto user : index.shared().users(slot)) {
      if (user != block) (user < block ? lower : higher).insert(user);
    }
  }
  std::vector<SharedUnits> chosen;
  std::set<BlockId> named;
  auto all = shared.units();
  auto cover = [&](auto other, const auto& end) {
    for (auto left = all; other != end && left.any(); ++other) {
      auto record = index.peek(*other).orDefault(BlockRecord());
      auto common = all & ~shared.without(record.layout).units();
      if ((common & left).none()) continue;
      left &= ~common;
      if (named.insert(*other).second)
        chosen.push_back({*other, record.at, common, index.sums().digest(block, common)});
    }
  };
  // Neighbours have the most in common. The newest block may be there ahead of its turn, because it is being written (C7).
  cover(lower.rbegin(), lower.rend());
  cover(higher.begin(), higher.end());
  cover(higher.rbegin(), higher.rend());
  return chosen;
}

}  // namespace dfs::block
