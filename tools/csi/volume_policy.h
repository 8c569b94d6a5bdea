#pragma once
// The storage policy that a StorageClass asks for with its parameters `replicas`, `class`, `cold` and `after`.
//
// Thread: the loop's. Tree and Vfs outlive the promise. Errors: as in status.h.

#include "common/base/cold_rule.h"
#include "common/base/storage_policy.h"
#include "fuse-client/paths/tree.h"

namespace dfs::csi {

struct PolicyRequest {
  // What is omitted comes from the enclosing policy. With none, a volume has none of its own.
  std::optional<uint8_t> replicas;
  std::optional<StorageClass> storageClass;
  ColdOptions cold;

  bool isEmpty() const { return !replicas && !storageClass && cold.isEmpty(); }
  StoragePolicy over(StoragePolicy enclosing) const {
    return {storageClass.value_or(enclosing.storageClass), replicas.value_or(enclosing.replicas)};
  }
};

bool applyPolicyParameter(const std::string& key, const std::string& value, PolicyRequest& to);
// False: the key is another. INVALID_ARGUMENT.

Task<void> applyPolicy(Tree& tree, InodeId directory, PolicyRequest request);
// RESOURCE_EXHAUSTED: the stores cannot meet it.
Task<bool> hasPolicy(Vfs& vfs, InodeId directory, PolicyRequest request);  // as from applyPolicy()
Task<uint64_t> bytesFreeFor(Vfs& vfs, InodeId parent, PolicyRequest request);
// For a new volume in that directory. 0 if the stores cannot meet it.

}  // namespace dfs::csi
