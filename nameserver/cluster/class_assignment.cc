#include "nameserver/cluster/class_assignment.h"

#include <unordered_map>

namespace dfs {
namespace {

class ClassChooser {
 public:
  ClassChooser(const View& view, const StoreSummaries& stores, const Pools& pools)
      : ssds_(storesOfClass(view, StorageClass::SSD)), pools_(pools) {
    for (auto& [id, store] : stores) {
      auto& node = view.nodes.at(id);
      stores_.emplace(id, store);
      if (store.alive && node.role.duty != Duty::DRAINING)
        ssdLeadBytes_ += sign(node.isIn(StorageClass::SSD)) * static_cast<double>(store.room);
    }
  }

  StorageClass choose(const ChainInfo& chain) {
    auto hdds = membersOutside(chain, ssds_);
    auto ssds = chain.members.size() - hdds;
    auto choices = pools_.of({StorageClass::ANY, chain.pool.replicas});
    bool isSsd = ssds != 0;
    if (choices.size() == 1) {
      isSsd = choices[0].storageClass == StorageClass::SSD;
    } else if (ssds != 0 && hdds != 0) {
      isSsd = (bytesOf(chain, stores_) == 0 ? ssdLeadPlaces_ : ssdLeadBytes_) > 0;
    }
    auto chosen = isSsd ? StorageClass::SSD : StorageClass::HDD;
    auto leaving = isSsd ? hdds : ssds;
    auto moved = leaving == 0 ? 0 : leaving * bytesOf(chain, stores_);
    bytesToMove += moved;
    ssdLeadBytes_ -= sign(isSsd) * 2 * static_cast<double>(moved);  // the other class gains it
    ssdLeadPlaces_ -= sign(isSsd) / static_cast<double>(pools_.domains(chosen).stores);
    return chosen;
  }

  uint64_t bytesToMove = 0;

 private:
  static double sign(bool isSsd) { return isSsd ? 1 : -1; }

  const StoreSet ssds_;
  std::unordered_map<NodeId, const StoreSummary&> stores_;  // faster than the tree
  const Pools& pools_;
  double ssdLeadBytes_ = 0, ssdLeadPlaces_ = 0;  // how much more room the SSDs will have
};

}  // namespace

ClassAssignment assignClasses(const View& view, const std::map<ChainId, ChainInfo>& chains,
                              const StoreSummaries& stores, const Pools& pools) {
  ClassAssignment result;
  ClassChooser chooser(view, stores, pools);
  for (auto& [id, chain] : chains) {
    if (pools.awaitsClass(chain)) result.chains.emplace_back(id, chooser.choose(chain));
  }
  result.bytesToMove = chooser.bytesToMove;
  return result;
}

StoreSet storesOfClass(const View& view, StorageClass storageClass) {
  StoreSet stores;
  for (auto& [id, node] : view.nodes) {
    if (node.isIn(storageClass)) stores.insert(id.value);
  }
  return stores;
}

size_t membersOutside(const ChainInfo& chain, const StoreSet& stores) {
  return std::ranges::count_if(chain.members,
                               [&](auto& m) { return !stores.contains(m.node.value); });
}

}  // namespace dfs
