#pragma once
// What a store knows of a secure cluster, on its disk, so that neither restored metadata nor a lost key can undo it (A12).
//
// The file `revoked` is a sequence of 16-byte machine ids, and only grows. A crash may leave part of the last one, which is written again.
// The empty file `closed` exists once the cluster is closed.
//
// Thread: the loop's. Owner: StorageServer. One call at a time. Does nothing if the network has no Trust.

#include "common/async/task.h"
#include "common/base/env.h"
#include "common/base/identity.h"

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

class SecurityFiles {
 public:
  explicit SecurityFiles(Env& env) : env_(env) {}

  Task<void> load();  // into Trust, before the store listens
  bool isBehind() const;
  Task<void> save();
  // What Trust has learned since. A failure is logged, and left to the next call.

 private:
  Task<Errno> write(const char* name, uint64_t offset, std::string bytes);

  Env& env_;
  bool closed_ = false;
  std::set<MachineId> revoked_;
  uint64_t revokedBytes_ = 0;
};

}  // namespace dfs
