#pragma once
// The storage policy that a Kubernetes StorageClass requests with its parameters `replicas`,
// `class`, `cold` and `after`.
//
// Thread: the loop's. Tree and Vfs outlive the promise. Errors: as in status.h.

#include "common/base/cold_rule.h"
#include "common/base/storage_policy.h"
#include "fuse-client/paths/tree.h"

namespace dfs::csi {

struct PolicyRequest {
  // Omitted values come from the enclosing policy. If all are omitted, the volume gets no policy of
  // its own.
  std::optional<uint8_t> replicas;
  std::optional<StorageClass> storageClass;
  ColdOptions cold;

  bool isEmpty() const { return !replicas && !storageClass && cold.isEmpty(); }
  StoragePolicy over(StoragePolicy enclosing) const {
    return {storageClass.value_or(enclosing.storageClass), replicas.value_or(enclosing.replicas)};
  }
};

bool applyPolicyParameter(const std::string& key, const std::string& value, PolicyRequest& to);
// Returns false if `key` is not a policy parameter. Fails with INVALID_ARGUMENT for a bad value.

Task<void> applyPolicy(Tree& tree, InodeId directory, PolicyRequest request);
// Fails with RESOURCE_EXHAUSTED if the stores cannot meet the policy.
Task<bool> hasPolicy(Vfs& vfs, InodeId directory, PolicyRequest request);
// Returns whether the directory's policy is what applyPolicy() would leave for this request.

Task<uint64_t> bytesFreeFor(Vfs& vfs, InodeId parent, PolicyRequest request);
// Returns the space for a new volume in `parent`, or 0 if the stores cannot meet the policy.

}  // namespace dfs::csi
