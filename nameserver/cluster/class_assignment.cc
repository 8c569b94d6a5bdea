#include "nameserver/cluster/class_assignment.h"

#include <algorithm>

namespace dfs {
namespace {

class ClassChooser {
 public:
  ClassChooser(const View& view, const StoreSummaries& stores, const Pools& pools)
      : view_(view), stores_(stores), pools_(pools) {
    for (auto& [id, store] : stores) {
      auto& node = view.nodes.at(id);
      if (store.alive && node.role.duty != Duty::DRAINING)
        ssdLeadBytes_ += sign(node.isIn(StorageClass::SSD)) * static_cast<double>(store.room);
    }
  }

  StorageClass choose(const ChainInfo& chain) {
    auto bytes = bytesOf(chain, stores_);
    auto hdds = membersOutside(view_, chain, StorageClass::SSD);
    auto ssds = chain.members.size() - hdds;
    auto choices = pools_.of({StorageClass::ANY, chain.pool.replicas});
    bool isSsd = ssds != 0;
    if (choices.size() == 1) {
      isSsd = choices[0].storageClass == StorageClass::SSD;
    } else if (ssds != 0 && hdds != 0) {
      isSsd = (bytes == 0 ? ssdLeadPlaces_ : ssdLeadBytes_) > 0;
    }
    auto chosen = isSsd ? StorageClass::SSD : StorageClass::HDD;
    auto moved = bytes * (isSsd ? hdds : ssds);
    bytesToMove += moved;
    ssdLeadBytes_ -= sign(isSsd) * 2 * static_cast<double>(moved);  // the other class gains it
    ssdLeadPlaces_ -= sign(isSsd) / static_cast<double>(pools_.domains(chosen).stores);
    return chosen;
  }

  uint64_t bytesToMove = 0;

 private:
  static double sign(bool isSsd) { return isSsd ? 1 : -1; }

  const View& view_;
  const StoreSummaries& stores_;
  const Pools& pools_;
  double ssdLeadBytes_ = 0, ssdLeadPlaces_ = 0;  // how much more room the SSDs will have
};

}  // namespace

ClassAssignment assignClasses(const View& view, const StoreSummaries& stores, const Pools& pools) {
  ClassAssignment result;
  ClassChooser chooser(view, stores, pools);
  for (auto& [id, chain] : view.chains) {
    if (pools.awaitsClass(chain)) result.chains.emplace_back(id, chooser.choose(chain));
  }
  result.bytesToMove = chooser.bytesToMove;
  return result;
}

size_t membersOutside(const View& view, const ChainInfo& chain, StorageClass storageClass) {
  if (storageClass == StorageClass::ANY) return 0;
  return std::ranges::count_if(chain.members,
                               [&](auto& m) { return !view.nodes.at(m.node).isIn(storageClass); });
}

}  // namespace dfs
