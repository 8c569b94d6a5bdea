#pragma once
// The versions of what programs store and of what they say to each other. Whoever reads one looks at it first; where none stands it is 1.
//
// A number moves when a program that knows only the lower one would misread what is there, or harm it: not for what is merely added and
// may be left out (rpc-schema/types.capnp has the rules). What is stored is converted at the first start of the program that raises the
// number, and its conversion stays for ever.
//
// Thread: any.

#include <kj/exception.h>
#include <kj/string.h>

#include <cstdint>

namespace dfs {

inline constexpr uint32_t kNameStoreFormat = 18;    // nameserver/meta/upgrade.cc has what each is
inline constexpr uint32_t kFirstUseFormatMax = 16;  // only `dfs upgrade finalize` goes beyond it
inline constexpr uint32_t kNameStoreFormatWithGrace = 4;
inline constexpr uint32_t kNameStoreFormatWithoutGrace = 3;
inline constexpr uint32_t kNameStoreFormatWithoutPast = 2;  // until a person says `dfs keep`
inline constexpr uint32_t kStoreFormat = 5;
// Of a storage daemon's disk; 1 had slots of 4 MiB alone, 2 no bytes in the log, 3 one slot for each block, 4 its index in LMDB.
inline constexpr uint32_t kIntentLogFormat = 4;  // the last that changed the log
inline constexpr uint32_t kDumpFormat = 2;       // rpc-schema/dump.capnp
inline constexpr uint32_t kDumpFormatWithoutRuns = 1;
inline constexpr uint32_t kMountStateFormat = 2;  // rpc-schema/mount_state.capnp
inline constexpr uint32_t kMountStateFormatWithoutRecovery = 1;
inline constexpr uint32_t kSessionVersion = 1;  // NameServer.attach, and all calls of a session
inline constexpr uint32_t kRegistryVersion = 1;
// Registry.register, and all that daemons and the name server say to each other.

enum class Feature : uint8_t {
  // What a cluster may use once its metadata has reached a format.
  GROUPS,  // from the first join, or `dfs upgrade finalize`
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
  SHARED_UNITS,  // and holes within blocks
  MIRRORS,       // and backup jobs
  PRECONDITIONS,
  COMPACT_BACKUPS,
  STORE_TREE_INDEX,
  STORED_DATA_VERSIONS,
  RESTRICTED_WRITE_BEHIND,
  LOAD_LIMITS,
  ENFORCED_RETENTION,
  DEFAULT_QUOTAS,
  EXPIRY_PACED_BY_DEPTH,
  STORAGE_CLASSES,  // and policies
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

constexpr uint32_t versionOr1(uint32_t told) {
  return told == 0 ? 1 : told;
}

inline kj::String tooNew(kj::StringPtr what, uint32_t version, uint32_t known,
                         kj::StringPtr advice) {
  return kj::str(what, " is of version ", version, ", and this program knows versions up to ",
                 known, ": ", advice);
}

[[noreturn]] inline void refuseTooNew(kj::StringPtr what, uint32_t version, uint32_t known,
                                      kj::StringPtr advice) {
  kj::throwFatalException(kj::Exception(kj::Exception::Type::FAILED, __FILE__, __LINE__,
                                        tooNew(what, version, known, advice)));
}

}  // namespace dfs
