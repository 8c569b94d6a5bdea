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

inline constexpr uint32_t kNameStoreFormat = 11;  // nameserver/meta/upgrade.cc has what each is
inline constexpr uint32_t kNameStoreFormatOfPreconditions = 11;
inline constexpr uint32_t kNameStoreFormatOfMirrors = 10;     // and of backup jobs
inline constexpr uint32_t kNameStoreFormatOfSharedUnits = 9;  // and of holes within blocks
inline constexpr uint32_t kNameStoreFormatOfHolds = 8;
inline constexpr uint32_t kNameStoreFormatOfSnapshots = 7;  // and of quotas
inline constexpr uint32_t kNameStoreFormatOfSecurity = 6;
inline constexpr uint32_t kNameStoreFormatOfGroups = 5;  // from the first join, or `dfs upgrade finalize`
inline constexpr uint32_t kNameStoreFormatWithGrace = 4;
inline constexpr uint32_t kNameStoreFormatWithoutGrace = 3;
inline constexpr uint32_t kNameStoreFormatWithoutPast = 2;  // until a person says `dfs keep`
inline constexpr uint32_t kIntentLogFormat = 4;
// Of a storage daemon, with its index; 1 had slots of 4 MiB alone, 2 no bytes in the log, 3 one slot for each block.
inline constexpr uint32_t kDumpFormat = 1;      // rpc-schema/dump.capnp
inline constexpr uint32_t kMountStateFormat = 2;  // rpc-schema/mount_state.capnp
inline constexpr uint32_t kMountStateFormatWithoutRecovery = 1;
inline constexpr uint32_t kSessionVersion = 1;  // NameServer.attach, and all calls of a session
inline constexpr uint32_t kRegistryVersion = 1;
// Registry.register, and all that daemons and the name server say to each other.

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
