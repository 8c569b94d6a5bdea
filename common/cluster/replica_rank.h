#pragma once
// Which of two replicas of a block is preferred (C16). Stores, `dfs fsck --repair` and `dfs rescue`
// all rank by this; they differ only in which replicas they consider.

#include <cstdint>
#include <tuple>

namespace dfs {

struct ReplicaRank {
  uint64_t epoch = 0;  // of the chain, at the block's last update
  uint64_t version = 0;
  bool isTorn = false;  // by a crash (B4)

  bool outranks(const ReplicaRank& other) const {
    return std::tuple(epoch, version, !isTorn) >
           std::tuple(other.epoch, other.version, !other.isTorn);
  }
};

}  // namespace dfs
