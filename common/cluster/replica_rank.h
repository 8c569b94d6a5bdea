#pragma once
// Which of two replicas of a block is preferred (C16). `dfs fsck --repair` and `dfs rescue` pick the
// best by this. For a store it is only a lower bound: a repair never takes an older replica.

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
