#pragma once
// The "stores" array of the status object, rendered one store at a time from a copy of their state.
//
// Thread: the loop's.

#include "nameserver/cluster/cluster.h"

#include <nlohmann/json_fwd.hpp>

#include <array>
#include <unordered_map>

namespace dfs {

nlohmann::ordered_json timeJson(int64_t sec);  // null for 0

class StoreList {
 public:
  using ChainsByState = std::array<uint64_t, 5>;  // by MemberState

  explicit StoreList(Cluster& cluster);

  bool addNext();            // false: all are added
  std::string text() const;  // what stands between the brackets

 private:
  const std::vector<NodeStatus> statuses_;
  const std::map<NodeId, NodeInfo> nodes_;
  std::unordered_map<uint64_t, ChainsByState> chains_;
  size_t added_ = 0;
  std::string text_;
};

}  // namespace dfs
