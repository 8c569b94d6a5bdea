#include "storaged/block/sharing.h"

namespace dfs::block {
namespace {

Task<std::vector<SharedUnits>> chooseSharers(BlockIndex& index, BlockId block, Layout shared) {
  std::vector<SharedUnits> chosen;
  std::set<BlockId> users, named;
  for (const auto& entry : shared.slots) {
    co_await index.prefetchUsers(entry.first);
    for (auto user : index.shared().users(entry.first)) users.insert(user);
  }
  // Neighbours have the most in common. The newest block may be there ahead of its turn, because it is being written (C7).
  auto lowerEnd = std::make_reverse_iterator(users.lower_bound(block));
  auto higherEnd = std::make_reverse_iterator(users.upper_bound(block));
  const std::vector<BlockId> orders[] = {{lowerEnd, users.rend()},
                                         {users.upper_bound(block), users.end()},
                                         {users.rbegin(), higherEnd}};
  auto all = shared.units();
  for (const auto& order : orders) {
    auto left = all;
    for (auto other = order.begin(); other != order.end() && left.any(); ++other) {
      co_await index.prefetch(*other);
      auto record = index.peek(*other).orDefault(BlockRecord());
      auto common = all & ~shared.without(record.layout).units();
      if ((common & left).none()) continue;
      left &= ~common;
      if (named.insert(*other).second) chosen.push_back({*other, record.at, common});
    }
  }
  co_return chosen;
}

}  // namespace

Layout sharedPart(BlockIndex& index, const BlockRecord& record) {
  if (!record.shared) return {};
  UnitSet shared;
  for (auto& [slot, units] : record.layout.slots)
    shared |= units & index.shared().referenced(slot, 2);
  return record.layout.only(shared);
}

Task<std::vector<SharedUnits>> describeSharing(BlockIndex& index, BlockId block) {
  std::vector<SharedUnits> chosen;
  co_await index.prefetchForUpdate(block);
  auto sharedUnits = sharedPart(index, index.peek(block).orDefault(BlockRecord())).units();
  if (sharedUnits.none()) co_return chosen;
  auto own = co_await index.fetch(block, sharedUnits);
  auto shared = sharedPart(index, own.record.orDefault(BlockRecord())).only(sharedUnits);
  chosen = co_await chooseSharers(index, block, kj::mv(shared));
  for (auto& one : chosen) one.digest = own.sums.digest(one.units);
  co_return chosen;
}

Task<std::vector<SharedUnits>> findSharers(BlockIndex& index, BlockId block) {
  co_await index.prefetchForUpdate(block);
  auto shared = sharedPart(index, index.peek(block).orDefault(BlockRecord()));
  co_return co_await chooseSharers(index, block, kj::mv(shared));
}

}  // namespace dfs::block
