#pragma once
// What follows from an administrator's command: drain, remove or maintain a store, give up its disk
// (H3, C11), correct its class (J1), change the cluster's replica count (H9), turn classes on (J2), or resume chains with one
// member (C17). Pure functions.

#include "nameserver/cluster/store_registry.h"

#include <optional>

namespace dfs {

struct AdminPlan {
  AdminReply reply;
  // What is to be written: a store or a setting with its chains, chains alone, or nothing.
  std::vector<ChainInfo> chains = {};
  std::optional<NodeInfo> node = {};
  uint8_t replicas = 0;
  bool losesData = false;  // the chains may go on with older bytes
  bool useClasses = false;
};

AdminPlan planAdminCommand(const AdminCommand& command, const View& view, const Pools& pools,
                           const StoreRegistry& registry, int64_t nowSec);
// BUSY, unless it is forced: data would be lost or unavailable, history would expire early, or the stores
// are too few or too small for more replicas.

std::vector<ChainInfo> chainsWaitingFor(const View& view, NodeId node);
// Those that nobody serves and whose last whole copy is on that store's disk, as far as is known.

}  // namespace dfs
