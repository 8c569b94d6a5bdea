#include "nameserver/cluster/space_budget.h"

#include "nameserver/cluster/capacity.h"

namespace dfs {

SpaceBudget::SpaceBudget(const View& view, const StoreSummaries& stores, BytesComing coming)
    : view_(view), coming_(kj::mv(coming)) {
  for (const auto& [id, summary] : stores) {
    if (summary.space.total != 0 && !summary.lost)
      spaces_.emplace_hint(spaces_.end(), id, summary.space);
  }
}

StorageClass SpaceBudget::classOf(NodeId store) {
  if (!areClassesSeparate_) areClassesSeparate_ = separateClasses(view_).size() > 1;
  if (!*areClassesSeparate_) return StorageClass::ANY;
  return view_.nodes.at(store).isIn(StorageClass::SSD) ? StorageClass::SSD : StorageClass::HDD;
}

SpaceBudget::ClassSpace SpaceBudget::measure(StorageClass storageClass) {
  auto usual =
      std::ranges::find(view_.chains, 0, [](auto& one) { return one.second.pool.replicas; });
  uint8_t replicas = usual == view_.chains.end() ? 1 : usual->second.replicas;
  replicas = std::max(replicas, replicas_);
  View stores{.nodes = view_.nodes};
  std::map<NodeId, StoreSpace> after;
  for (auto [id, space] : spaces_) {
    auto duty = view_.nodes.at(id).role.duty;
    if (duty == Duty::DRAINING || duty == Duty::SUPERSEDED) continue;
    space.free -= std::min(space.free, coming_(id));
    after[id] = space;
  }
  auto space = usableSpace(stores, Pool(stores, replicas, {storageClass, 0}), after, replicas);
  return {space.bytes, space.bytesFree};
}

bool SpaceBudget::shortensClass(NodeId to, uint64_t bytes) {
  if (bytes == 0 || !spaces_.contains(to)) return false;
  auto& allowance = allowances_[classOf(to)];
  if (allowance.bytes < bytes && !allowance.isExact) {
    auto space = measure(classOf(to));
    allowance = {space.free - std::min(space.free, space.total / kBackgroundShare), true};
  }
  return allowance.bytes < bytes;
}

bool SpaceBudget::admits(const Move& move) {
  auto space = spaces_.find(move.to);
  if (move.bytes == 0 || move.claim == SpaceClaim::URGENT || space == spaces_.end()) return true;
  auto kept = roomToLeave(move.claim, view_.nodes.at(move.to), space->second.total);
  return space->second.usable() >= kept + coming_(move.to) + move.bytes &&
         (move.isWithinClass || !shortensClass(move.to, move.bytes));
}

void SpaceBudget::taken(NodeId to, uint64_t bytes) {
  if (bytes == 0 || allowances_.empty()) return;
  auto& allowance = allowances_[classOf(to)];
  bool isSpent = allowance.isExact && allowance.bytes == 0;
  allowance = {allowance.bytes - std::min(allowance.bytes, bytes), isSpent};
}

bool SpaceBudget::isBelowFloor(NodeId store) const {
  auto space = spaces_.find(store);
  return space != spaces_.end() &&
         !keepsStoreFloor(space->second.usable(), space->second.total, kBlockBytes);
}

uint64_t SpaceBudget::historyAtRisk() {
  std::set<StorageClass> receiving;
  for (const auto& entry : spaces_) {
    if (coming_(entry.first) != 0) receiving.insert(classOf(entry.first));
  }
  uint64_t bytes = 0;
  for (auto one : receiving) {
    auto space = measure(one);
    if (space.free < space.total / kExpiryShare)
      bytes += space.total / kBackgroundShare - space.free;
  }
  return bytes;
}

Obstacle lackOfSpareRoom(StorageClass wanted) {
  if (wanted == StorageClass::ANY) return Obstacle::NO_SPARE_ROOM;
  return wanted == StorageClass::SSD ? Obstacle::NO_SPARE_SSD : Obstacle::NO_SPARE_HDD;
}

}  // namespace dfs
