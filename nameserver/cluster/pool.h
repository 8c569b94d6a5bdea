#pragma once
// A pool is the unit of placement: the chains of one class and replica count (J2). Pools share the
// stores. Each chain records its pool; which pools take new blocks follows from the policies.
//
// Values, computed from one view.

#include "common/cluster/view.h"

#include <array>
#include <vector>

namespace dfs {

struct PoolSettings {
  uint8_t replicas = 0;
  // The cluster's replica count. Zero means auto, which is 1 until two stores have registered, and
  // then 2.

  bool usesClasses = false;
  std::vector<StoragePolicy> policies = {};  // The policies that directories have.
  bool operator==(const PoolSettings&) const = default;
};

class Pool {
 public:
  Pool(const View& view, uint8_t clusterReplicas, PoolId id = {});

  PoolId id() const { return id_; }
  uint8_t replicas() const { return replicas_; }
  uint32_t width() const { return width_; }
  // Returns the number of members of a new chain, which is less than replicas() while the pool's
  // class has fewer stores.

  bool owns(const ChainInfo& chain) const { return chain.pool == id_; }
  bool prefers(const ChainInfo& chain) const;
  // Returns whether the chain is preferred for new blocks: it belongs to this pool, and has the
  // pool's replica count and width.

 private:
  PoolId id_;
  uint8_t replicas_;
  uint32_t width_;
};

class Pools {
 public:
  struct Domains {
    size_t stores = 0, hosts = 0, zones = 0;
  };

  Pools(const View& view, PoolSettings settings);

  const PoolSettings& settings() const { return settings_; }
  Pools withClasses() const;
  uint8_t replicas(uint8_t wanted = 0) const { return wanted == 0 ? clusterReplicas_ : wanted; }
  uint8_t replicasFor(const ChainInfo& chain) const;
  // Returns the replica count to which healing brings the chain. Auto never lowers a count.

  std::vector<PoolId> of(StoragePolicy policy) const;
  // Returns the pools for the policy's new blocks: a single pool, or for class auto the pool of the
  // SSDs and that of the hard disks.

  std::vector<PoolId> inUse() const;
  // Returns the pools of all policies, each once, starting with those of the default policy.

  bool isCountInUse(uint8_t replicas) const;
  // Returns whether a policy has this value of PoolId::replicas. Zero is always in use.

  bool awaitsClass(const ChainInfo& chain) const;
  // Returns whether the chain is serving and has no class, although the pools for its replica count
  // have classes.

  const Domains& domains(StorageClass storageClass) const {
    // Stores that are down count, but stores that are leaving the cluster do not.
    return domains_[static_cast<size_t>(storageClass)];
  }
  bool suffices(StorageClass storageClass, uint8_t replicas) const;
  // Returns whether the stores of this class can spread that many replicas as widely as all stores
  // together can (H1).

 private:
  bool splits(uint8_t wanted) const;

  PoolSettings settings_;
  uint8_t clusterReplicas_;
  std::array<Domains, 3> domains_;
};

}  // namespace dfs
