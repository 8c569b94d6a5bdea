#pragma once
// Decides which of two replicas of a block is preferred (C16). `dfs fsck --repair` and `dfs rescue`
// pick the best replica by this order. A store uses it only as a lower bound: a repair never takes
// an older replica.

#include <cstdint>
#include <tuple>

namespace dfs {

struct ReplicaRank {
  uint64_t epoch = 0;  // The chain's epoch at the block's last update.
  uint64_t version = 0;
  bool isTorn = false;  // A crash has interrupted an update of the replica (B4).

  bool outranks(const ReplicaRank& other) const {
    return std::tuple(epoch, version, !isTorn) >
           std::tuple(other.epoch, other.version, !other.isTorn);
  }
};

}  // namespace dfs
