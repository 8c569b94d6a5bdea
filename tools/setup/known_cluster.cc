#include "tools/setup/known_cluster.h"

#include "common/host/own_address.h"
#include "common/net/address.h"

namespace dfs {

bool KnownCluster::refresh() {
  auto state = probe_.askCluster(addresses_);
  hasAnswered_ = hasAnswered_ || state;
  if (!state || !state->serving) return false;
  report_ = *state;
  // The one that was asked may be this machine's, and about to be stopped.
  for (auto& address : memberAddresses()) {
    if (std::count(addresses_.begin(), addresses_.end(), address) == 0)
      addresses_.push_back(address);
  }
  return true;
}

std::vector<std::string> KnownCluster::memberAddresses() const {
  std::vector<std::string> all;
  for (auto& member : report_.nameServers) {
    for (auto& address : member.addresses) {
      if (!meansTheCaller(address.c_str())) all.push_back(address);
    }
  }
  return all.empty() ? addresses_ : all;
}

const ListedDaemon* KnownCluster::memberLike(const Daemon& nameServer) const {
  return findListed(report_.nameServers, [&](auto& one) {
    return one.name == nameServer.config.get("id", hostName()) ||
           std::count(one.addresses.begin(), one.addresses.end(), nameServer.publicAddress());
  });
}

}  // namespace dfs
