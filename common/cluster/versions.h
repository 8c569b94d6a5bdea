#pragma once
// The versions of what programs store, and of what they say to each other. A reader checks the
// version first, and a missing one means 1.
//
// A number rises when a program that knows only the lower one would misread or harm the data. It
// does not rise for additions that may be left out (rpc-schema/types.capnp has the rules). Every
// stored format opens for ever, but programs work only with those of the previous release (N7).
//
// Thread: any.

#include <kj/exception.h>
#include <kj/string.h>

#include <cstdint>

namespace dfs {

// The minor version of this program, which it names when it connects to another.
inline constexpr uint32_t kRelease = 13;
// The oldest release whose programs this one works with.
inline constexpr const char* kPreviousRelease = "0.12.0";

// nameserver/meta/upgrade.cc says what each format of the metadata adds.
inline constexpr uint32_t kNameStoreFormat = 18;
// The previous release's format. A leader raises older metadata to it before it serves.
inline constexpr uint32_t kServedFormatMin = 17;

// The format of a store's disk. Format 1 had only slots of 4 MiB, 2 had no file data in the log,
// 3 had one slot for each block, and 4 kept its index in LMDB.
inline constexpr uint32_t kStoreFormat = 5;
inline constexpr uint32_t kIntentLogFormat = 4;   // The last store format that changed the log.
inline constexpr uint32_t kDumpFormat = 2;        // See rpc-schema/dump.capnp.
inline constexpr uint32_t kMountStateFormat = 2;  // See rpc-schema/mount_state.capnp.
inline constexpr uint32_t kSessionVersion = 1;    // It covers NameServer.attach and Session.
inline constexpr uint32_t kRegistryVersion = 1;   // It covers the calls of stores and the leader.

// Whatever the previous release does not know begins once `dfs upgrade finalize` has raised the
// metadata to this program's format.
constexpr bool isFinalized(uint32_t metadataFormat) {
  return metadataFormat >= kNameStoreFormat;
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
