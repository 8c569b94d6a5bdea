#pragma once
// The files in which a store records the state of a secure cluster (A12).
//
// The file `revoked` is a sequence of 16-byte machine ids, and only grows. A crash may leave part
// of the last id, which is then written again. The empty file `closed` exists once the cluster is
// closed.
//
// Thread: any.

#include "common/base/identity.h"
#include "common/crypto/secrets.h"

#include <set>

namespace dfs {

inline constexpr const char* kRevokedFile = "revoked";
inline constexpr const char* kClosedFile = "closed";
inline constexpr size_t kRevokedFileBytesMax = 2 * kMachinesMax * sizeof(MachineId);

inline std::set<MachineId> parseRevokedFile(std::string_view bytes) {
  std::set<MachineId> ids;
  for (; bytes.size() >= sizeof(MachineId); bytes.remove_prefix(sizeof(MachineId))) {
    if (auto id = uuidOfBytes(bytes)) ids.insert(id);
  }
  return ids;
}

}  // namespace dfs
