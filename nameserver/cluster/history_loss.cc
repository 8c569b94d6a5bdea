#include "nameserver/cluster/history_loss.h"

#include "common/cluster/space_rule.h"
#include "common/text/size_text.h"
#include "nameserver/cluster/capacity.h"

namespace dfs {
namespace {

using StoreSpaces = std::map<NodeId, StoreSpace>;

StoreSpaces spacesThatStay(const View& view, const StoreSummaries& stores) {
  StoreSpaces spaces;
  for (const auto& [id, summary] : stores) {
    auto duty = view.nodes.at(id).role.duty;
    bool leaves = summary.lost || duty == Duty::DRAINING || duty == Duty::SUPERSEDED;
    if (summary.space.total != 0 && !leaves) spaces[id] = summary.space;
  }
  return spaces;
}

Space spaceOfClass(const View& view, const StoreSpaces& spaces, uint8_t replicas,
                   StorageClass storageClass) {
  return usableSpace(view, Pool(view, replicas, {storageClass, 0}), spaces, replicas);
}

HistoryLoss lossOnceCopied(const View& view, const StoreSummaries& stores,
                           const StoreSpaces& spaces, uint8_t replicas, uint64_t freeShare,
                           uint64_t otherBytes = 0, NodeId otherBytesOf = {}) {
  // The chains without a count of their own get so many replicas on these stores, and the class of
  // `otherBytesOf` takes `otherBytes` of raw space besides. History is taken to expire in each class
  // that then has less than one part in `freeShare` free.
  auto emptied = spaces;
  for (auto& [id, space] : emptied) {
    for (auto [chain, bytes] : stores.at(id).held) {
      if (view.chain(chain) != nullptr && view.chain(chain)->pool.replicas == 0)
        space.free += bytes;
    }
  }
  HistoryLoss loss;
  for (auto storageClass : separateClasses(view)) {
    uint64_t data = 0;
    if (otherBytesOf && view.nodes.at(otherBytesOf).isIn(storageClass))
      data = otherBytes / replicas;
    for (const auto& [id, chain] : view.chains) {
      bool isOfSsds = chain.pool.storageClass == StorageClass::SSD;
      bool isOfClass =
          storageClass == StorageClass::ANY || isOfSsds == (storageClass == StorageClass::SSD);
      if (chain.pool.replicas == 0 && isOfClass) data += bytesOf(chain, stores);
    }
    auto now = spaceOfClass(view, spaces, replicas, storageClass);
    auto fits = spaceOfClass(view, emptied, replicas, storageClass).bytesFree;
    auto lackBelow = [&](uint64_t share) {
      auto kept = now.bytes / share;
      return std::max(kept + data - std::min(kept + data, fits),
                      kept - std::min(kept, now.bytesFree));
    };
    if (data == 0 && lackBelow(kExpiryShare) == 0) continue;
    loss.isTight = loss.isTight || lackBelow(kBackgroundShare) != 0;
    if (lackBelow(freeShare) != 0) loss.bytes += lackBelow(kBackgroundShare);
  }
  return loss;
}

uint64_t lackAtOnce(const View& view, const StoreSpaces& spaces, uint8_t replicas,
                    const std::vector<StorageClass>& classes) {
  uint64_t lack = 0;
  for (auto storageClass : classes) {
    auto space = spaceOfClass(view, spaces, replicas, storageClass);
    if (space.bytesFree < space.bytes / kExpiryShare)
      lack += space.bytes / kBackgroundShare - space.bytesFree;
  }
  return lack;
}

}  // namespace

std::string HistoryLoss::text() const {
  if (bytes == 0 && isTight) return "no history expires for it, so it may have to wait for space";
  if (bytes == 0) return "no history expires for it";
  return "up to " + sizeText(static_cast<double>(bytes)) +
         " of history (trash and old versions) expires early for lack of space";
}

HistoryLoss historyLossOfReplicas(const View& view, const StoreSummaries& stores,
                                  uint8_t replicas) {
  return lossOnceCopied(view, stores, spacesThatStay(view, stores), replicas, kExpiryShare);
}

HistoryLoss historyLossOfRemoval(const View& view, const StoreSummaries& stores, uint8_t replicas,
                                 NodeId removed) {
  const auto& own = stores.at(removed);
  uint64_t otherBytes = own.fragmentBytes, allBytes = own.fragmentBytes;
  for (const auto& [id, chain] : view.chains) {
    if (chain.stateOf(removed) == nullptr) continue;
    allBytes += bytesOf(chain, stores);
    if (chain.pool.replicas != 0) otherBytes += bytesOf(chain, stores);
  }
  if (allBytes == 0) return {};
  auto spaces = spacesThatStay(view, stores);
  spaces.erase(removed);
  if (spaces.size() < replicas && otherBytes == 0) return {};  // no store can take another replica
  // Nothing stops a repair if this forecast is too hopeful, so it leaves a margin.
  return lossOnceCopied(view, stores, spaces, replicas, kBackgroundShare, otherBytes, removed);
}

HistoryLoss historyLossOfClasses(const View& view, const View& changedStores,
                                 const StoreSummaries& stores, uint8_t replicas, bool separates) {
  auto isSsd = [](auto& entry) { return entry.second.isIn(StorageClass::SSD); };
  std::vector classes{StorageClass::ANY};
  if (separates && std::ranges::any_of(changedStores.nodes, isSsd) &&
      !std::ranges::all_of(changedStores.nodes, isSsd))
    classes = {StorageClass::SSD, StorageClass::HDD};
  auto spaces = spacesThatStay(view, stores);
  auto before = lackAtOnce(View{.nodes = view.nodes}, spaces, replicas, separateClasses(view));
  auto after = lackAtOnce(View{.nodes = changedStores.nodes}, spaces, replicas, classes);
  return {after > before ? after : 0};
}

}  // namespace dfs
