#pragma once
// What follows from a person's word about a store: drain, remove, maintain, give up its disk (H3, C11). A pure function.

#include "nameserver/cluster/cluster.h"
#include "nameserver/cluster/store_look.h"

#include <optional>

namespace dfs {

struct Verdict {
  OrderAnswer answer;
  // What is to be written if the answer is OK:
  std::vector<ChainInfo> chains = {};
  std::optional<NodeInfo> node = {};
};

Verdict judge(const NodeOrder& order, const View& view, const StoreLooks& stores, int64_t nowSec);

std::vector<ChainInfo> chainsWaitingFor(const View& view, NodeId node);
// Those that nobody serves and whose last whole copy is on that store's disk, as far as is known.

}  // namespace dfs
