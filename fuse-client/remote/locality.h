#pragma once
// How near each store is to this client (H11).
//
// Thread: the loop's. Owner: StoreReader.

#include "common/cluster/view.h"

#include <tuple>
#include <utility>

namespace dfs {

class Locality {
 public:
  Locality(std::string host, std::string zone) : host_(kj::mv(host)), givenZone_(kj::mv(zone)) {}

  void update(const View& view, MachineId machine) {
    // A client that was given no zone takes the zone of a store on its machine.
    if (std::exchange(version_, view.version) == view.version) return;
    machine_ = machine;
    zone_ = givenZone_;
    for (auto& [id, node] : view.nodes) {
      if (zone_.empty() && (hasOwnKey(node) || isOnHost(node))) zone_ = node.zone;
    }
  }

  auto distance(const NodeInfo& node) const {
    // Returns a sort key, lowest for the nearest store. The machine id counts for more than the
    // host name, since host names need not be unique.
    return std::tuple(!hasOwnKey(node), !isOnHost(node), zone_.empty() || node.zone != zone_);
  }

 private:
  bool hasOwnKey(const NodeInfo& node) const { return machine_ && node.machine == machine_; }
  bool isOnHost(const NodeInfo& node) const {
    return node.host == host_ ||
           (!node.addresses.empty() && node.addresses[0].starts_with("unix:"));
  }

  const std::string host_, givenZone_;
  uint64_t version_ = 0;
  MachineId machine_;
  std::string zone_;
};

}  // namespace dfs
