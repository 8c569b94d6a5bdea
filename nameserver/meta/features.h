#pragma once
// What each format of the metadata adds. Only the state machine asks for these, because it must
// apply each entry of an old log as that format did. All other code runs on kServedFormatMin or
// later, and asks isFinalized().
//
// Thread: any.

#include "common/cluster/versions.h"

namespace dfs {

inline constexpr uint32_t kNameStoreFormatWithoutPast = 2;
inline constexpr uint32_t kNameStoreFormatWithoutGrace = 3;
inline constexpr uint32_t kNameStoreFormatWithGrace = 4;

enum class Feature : uint8_t {
  GROUPS,
  SECURITY,
  SNAPSHOTS,
  QUOTAS,
  SNAPSHOT_HOLDS,
  SAVED_PERMISSIONS,
  METADATA_QUOTAS,
  HISTORY_AGE_CLOCK,
  HISTORY_BY_CONSUMER,
  OVERWRITE_EPOCHS,
  READ_ONLY_CHAINS,
  MACHINE_RENAMING,
  FORMAT_IN_VIEW,
  SHARED_UNITS,  // Includes holes within blocks.
  MIRRORS,       // Includes backup jobs.
  PRECONDITIONS,
  COMPACT_BACKUPS,
  STORE_TREE_INDEX,
  STORED_DATA_VERSIONS,
  RESTRICTED_WRITE_BEHIND,
  LOAD_LIMITS,
  ENFORCED_RETENTION,
  DEFAULT_QUOTAS,
  EXPIRY_PACED_BY_DEPTH,
  STORAGE_CLASSES,  // Includes storage policies.
  COLD_DATA,
  OUTAGE_RECORDS,
  SCOPED_CAPABILITIES,
  FORCED_DRAINS,
  ORDERED_LINKS,
  ACCESS_IN_COMMITS,
  SAFETY_RECORDS,
  BLOCK_DEVICE_MOUNTS,
};

constexpr uint32_t firstFormatWith(Feature feature) {
  switch (feature) {
    case Feature::GROUPS:
      return 5;
    case Feature::SECURITY:
      return 6;
    case Feature::SNAPSHOTS:
    case Feature::QUOTAS:
      return 7;
    case Feature::SNAPSHOT_HOLDS:
    case Feature::SAVED_PERMISSIONS:
    case Feature::METADATA_QUOTAS:
    case Feature::HISTORY_AGE_CLOCK:
    case Feature::HISTORY_BY_CONSUMER:
    case Feature::OVERWRITE_EPOCHS:
    case Feature::READ_ONLY_CHAINS:
    case Feature::MACHINE_RENAMING:
      return 8;
    case Feature::FORMAT_IN_VIEW:
    case Feature::SHARED_UNITS:
      return 9;
    case Feature::MIRRORS:
      return 10;
    case Feature::PRECONDITIONS:
      return 11;
    case Feature::COMPACT_BACKUPS:
    case Feature::STORE_TREE_INDEX:
      return 12;
    case Feature::STORED_DATA_VERSIONS:
    case Feature::RESTRICTED_WRITE_BEHIND:
      return 13;
    case Feature::LOAD_LIMITS:
    case Feature::ENFORCED_RETENTION:
    case Feature::DEFAULT_QUOTAS:
    case Feature::EXPIRY_PACED_BY_DEPTH:
      return 14;
    case Feature::STORAGE_CLASSES:
      return 15;
    case Feature::COLD_DATA:
      return 16;
    case Feature::OUTAGE_RECORDS:
    case Feature::SCOPED_CAPABILITIES:
    case Feature::FORCED_DRAINS:
    case Feature::ORDERED_LINKS:
    case Feature::ACCESS_IN_COMMITS:
      return 17;
    case Feature::SAFETY_RECORDS:
    case Feature::BLOCK_DEVICE_MOUNTS:
      return 18;
  }
  return UINT32_MAX;
}

constexpr bool supports(uint32_t format, Feature feature) {
  return format >= firstFormatWith(feature);
}

}  // namespace dfs
