#pragma once
// Plans what follows from an administrator's command to drain, remove or maintain a store, give up
// its disk (H3, C11), correct its class (J1), change the cluster's replica count (H9), turn classes
// on (J2), or resume chains with one member (C17). Pure functions.

#include "nameserver/cluster/store_registry.h"

#include <optional>

namespace dfs {

struct AdminPlan {
  AdminReply reply;
  // The records to write: a store or a setting with its chains, or only chains, or nothing.
  std::vector<ChainInfo> chains = {};
  std::optional<NodeInfo> node = {};
  uint8_t replicas = 0;
  bool losesData = false;  // The chains may continue with older data.
  bool useClasses = false;
};

AdminPlan planAdminCommand(const AdminCommand& command, const View& view, const Pools& pools,
                           const StoreRegistry& registry, int64_t nowSec);
// Unless the command is forced, the reply is BUSY if data would be lost or unavailable, history
// would expire early, or the stores are too few or too small for more replicas.

std::vector<ChainInfo> chainsWaitingFor(const View& view, NodeId node);
// Returns the chains that no store serves and whose last whole replica is on that store's disk, as
// far as is known.

}  // namespace dfs
