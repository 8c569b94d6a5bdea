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
// ANY: of a store, not known; of a pool, it has stores of all classes; of a policy, "auto".

inline constexpr uint32_t kSmallFileBytes = 256U << 10;  // up to this size, "auto" means SSDs (J3)

struct PoolId {
  // PERSISTED, in each chain.
  StorageClass storageClass = StorageClass::ANY;
  uint8_t replicas = 0;  // 0: the cluster's count
  auto operator<=>(const PoolId&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct StoragePolicy {
  // PERSISTED. The default value applies where no directory has a policy.
  StorageClass storageClass = StorageClass::ANY;
  uint8_t replicas = 0;  // 0: the cluster's count, whatever that is or becomes
  auto operator<=>(const StoragePolicy&) const = default;  // NOLINT(modernize-use-nullptr)

  bool isDefault() const { return *this == StoragePolicy(); }
  bool isValid() const;
  bool accepts(PoolId pool) const {  // for new blocks
    return pool.replicas == replicas &&
           (storageClass == StorageClass::ANY || pool.storageClass == storageClass);
  }
};

inline constexpr uint32_t kNeverCold = UINT32_MAX;

struct PlacementRule {
  // Where the existing blocks of a file may lie. Any other is misplaced (J6).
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
  // What the hardware offers to a policy.
  uint8_t replicas = 0;
  uint64_t bytes = 0, bytesFree = 0;  // of file data; pools on the same disks share them
  uint8_t diskFailures = 0, hostFailures = 0;  // that lose no data
  std::string obstacle;  // why the policy cannot be met, and what to do; empty: it can
  uint8_t zoneFailures = 0;  // likewise, if the cluster has zones
  bool hasZones = false;
};

StoragePolicy fromWire(schema::StoragePolicy::Reader r);
void toWire(const StoragePolicy& policy, schema::StoragePolicy::Builder b);
PolicyOutlook fromWire(schema::PolicyOutlook::Reader r);
void toWire(const PolicyOutlook& outlook, schema::PolicyOutlook::Builder b);

const char* className(StorageClass storageClass);  // "auto", "ssd" or "hdd"
std::optional<StorageClass> parseClass(std::string_view name);  // these, in any case

}  // namespace dfs
