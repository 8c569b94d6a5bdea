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
  uint8_t replicas = 0;  // the cluster's count; 0 is auto: 1, and 2 once two stores have registered
  bool usesClasses = false;
  std::vector<StoragePolicy> policies = {};  // that directories have
  bool operator==(const PoolSettings&) const = default;
};

class Pool {
 public:
  Pool(const View& view, uint8_t clusterReplicas, PoolId id = {});

  PoolId id() const { return id_; }
  uint8_t replicas() const { return replicas_; }
  uint32_t width() const { return width_; }
  // The members of a new chain: fewer than replicas() while its class has fewer stores.

  bool owns(const ChainInfo& chain) const { return chain.pool == id_; }
  bool prefers(const ChainInfo& chain) const;
  // For new blocks: the chain is its own, and has its replica count and its width.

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
  // The count to which healing brings it. Auto never lowers it.

  std::vector<PoolId> of(StoragePolicy policy) const;
  // Where its new blocks go: one pool, or for class auto that of the SSDs and that of the hard disks.
  std::vector<PoolId> inUse() const;          // of all policies, each once; the default's first
  bool isCountInUse(uint8_t replicas) const;  // of a PoolId
  bool awaitsClass(
      const ChainInfo& chain) const;  // it serves, and has none though its count uses classes

  const Domains& domains(StorageClass storageClass) const {
    // Stores that are away count; those that leave do not.
    return domains_[static_cast<size_t>(storageClass)];
  }
  bool suffices(StorageClass storageClass, uint8_t replicas) const;
  // Its stores can keep so many replicas as far apart as all stores can (H1).

 private:
  bool splits(uint8_t wanted) const;

  PoolSettings settings_;
  uint8_t clusterReplicas_;
  std::array<Domains, 3> domains_;
};

}  // namespace dfs
