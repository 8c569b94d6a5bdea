#pragma once
// What follows from a person's word about a store: drain, remove, maintain, give up its disk (H3, C11); and about the replica count.
// Pure functions.

#include "nameserver/cluster/store_registry.h"
#include "nameserver/cluster/store_summary.h"

#include <optional>

namespace dfs {

struct Verdict {
  OrderAnswer answer;
  // What is to be written if the answer is OK:
  std::vector<ChainInfo> chains = {};
  std::optional<NodeInfo> node = {};
};

Verdict judge(const NodeOrder& order, const View& view, const StoreLooks& stores, int64_t nowSec);

OrderAnswer judgeReplicas(const NodeOrder& order, const View& view, const StoreLooks& stores,
                          const NodeBook& book, uint8_t current);
// Of SET_REPLICAS. BUSY: the stores are too few or too small for more replicas, and it is not forced.

std::vector<ChainInfo> chainsWaitingFor(const View& view, NodeId node);
// Those that nobody serves and whose last whole copy is on that store's disk, as far as is known.

}  // namespace dfs
