#pragma once
// A pool is the unit of placement: a set of chains with one replica count (N5, H9). Pools share the
// stores. A cluster has exactly one; tests run more.
//
// Values, computed from one view.
// Invariant: every chain id belongs to one pool. No chain records its pool: the ids are dealt to the
// pools in turn.

#include "common/cluster/view.h"

#include <vector>

namespace dfs {

enum class PoolId : uint32_t {};
inline constexpr PoolId kDefaultPool{0};

class Pool {
 public:
  Pool(const View& view, uint8_t replicas, PoolId id = kDefaultPool, size_t poolCount = 1);
  // `replicas` 0 is auto: 1, and 2 once two stores have registered.

  uint8_t replicas() const { return replicas_; }
  uint32_t width() const { return width_; }
  // The members of a new chain: fewer than replicas() while there are fewer stores.
  uint8_t replicasFor(const ChainInfo& chain) const;
  // The count to which healing brings one of its chains. Auto never lowers it.

  bool owns(ChainId chain) const { return chain.value % poolCount_ == index_; }
  ChainId chainIdAfter(ChainId last) const;  // the next one that it owns
  bool prefers(const ChainInfo& chain) const;
  // For new blocks: the chain is its own, and has its replica count and its width.

 private:
  size_t index_, poolCount_;
  bool isAuto_;
  uint8_t replicas_;
  uint32_t width_;
};

class Pools {
 public:
  Pools(const View& view, const std::vector<uint8_t>& replicas);
  // One pool for each count, in the order of their ids. REQUIRES: there is at least one.

  const Pool& operator[](PoolId id) const { return pools_.at(static_cast<size_t>(id)); }
  const Pool& of(ChainId chain) const { return pools_[chain.value % pools_.size()]; }
  auto begin() const { return pools_.begin(); }
  auto end() const { return pools_.end(); }

 private:
  std::vector<Pool> pools_;
};

}  // namespace dfs
