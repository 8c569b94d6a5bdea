#pragma once
// Where data is kept: the classes of stores, the pools of chains, and the policies of directories
// (docs/design/storage-classes.md).
//
// Thread: any; values.

#include <rpc-schema/types.capnp.h>

#include <compare>
#include <optional>
#include <string>
#include <string_view>

namespace dfs {

using schema::StorageClass;
// ANY means for a store that its class is unknown, for a pool that it has stores of all classes,
// and for a policy "auto".

inline constexpr uint32_t kSmallFileBytes = 256U << 10;  // up to this size, "auto" means SSDs (J3)

struct PoolId {
  // PERSISTED, in each chain.
  StorageClass storageClass = StorageClass::ANY;
  uint8_t replicas = 0;  // Zero means the cluster's replica count.
  auto operator<=>(const PoolId&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct StoragePolicy {
  // PERSISTED. The default value applies where no directory has a policy.
  StorageClass storageClass = StorageClass::ANY;
  uint8_t replicas = 0;  // Zero means the cluster's replica count, even if that changes.
  auto operator<=>(const StoragePolicy&) const = default;  // NOLINT(modernize-use-nullptr)

  bool isDefault() const { return *this == StoragePolicy(); }
  bool isValid() const;
  bool accepts(PoolId pool) const {  // Returns whether new blocks may go to that pool.
    return pool.replicas == replicas &&
           (storageClass == StorageClass::ANY || pool.storageClass == storageClass);
  }
};

inline constexpr uint32_t kNeverCold = UINT32_MAX;

struct PlacementRule {
  // Says in which pools the existing blocks of a file may lie. A block in any other pool is
  // misplaced (J6).
  StoragePolicy policy;
  uint8_t clusterReplicas = 0;
  uint32_t coldAboveBytes = kNeverCold;  // longer blocks are due to be cold, so any class will do

  bool isMetBy(PoolId pool, uint32_t length) const {
    auto count = [this](uint8_t replicas) { return replicas != 0 ? replicas : clusterReplicas; };
    return count(pool.replicas) == count(policy.replicas) &&
           (policy.storageClass == StorageClass::ANY || pool.storageClass == policy.storageClass ||
            length > coldAboveBytes);
  }
};

struct PolicyOutlook {
  // The capacity and fault tolerance that the hardware offers under a policy.
  uint8_t replicas = 0;
  uint64_t bytes = 0, bytesFree = 0;  // In bytes of file data. Pools on the same disks share them.
  uint8_t diskFailures = 0, hostFailures = 0;  // The failures that the data survives.
  std::string obstacle;
  // Says why the policy cannot be met, and what to do. It is empty if the policy can be met.

  uint8_t zoneFailures = 0;  // The zone failures that the data survives, if the cluster has zones.
  bool hasZones = false;
};

StoragePolicy fromWire(schema::StoragePolicy::Reader r);
void toWire(const StoragePolicy& policy, schema::StoragePolicy::Builder b);
PolicyOutlook fromWire(schema::PolicyOutlook::Reader r);
void toWire(const PolicyOutlook& outlook, schema::PolicyOutlook::Builder b);

const char* className(StorageClass storageClass);  // "auto", "ssd" or "hdd"
std::optional<StorageClass> parseClass(std::string_view name);
// Parses the names that className() returns, ignoring case.

}  // namespace dfs
