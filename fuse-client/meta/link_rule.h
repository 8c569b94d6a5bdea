#pragma once
// Says where a leased file is certainly allowed another hard link, according to its grant (D1).
//
// Thread: any; a value.

#include "common/base/ids.h"
#include "common/base/storage_policy.h"

#include <optional>

namespace dfs {

struct LinkRule {
  // The link is allowed in a directory that has this policy and no quota.
  StoragePolicy policy;
  std::optional<Time> onlyAtCtime;
  // Set if the file had several names; the rule then holds only while the file has this ctime. The
  // other names may lie under other quotas or policies, which would apply once a name is removed.
};

}  // namespace dfs
