#pragma once
// Where a leased file is sure to be allowed a further name, as its grant has told (D1).
//
// Thread: any; a value.

#include "common/base/ids.h"
#include "common/base/storage_policy.h"

#include <optional>

namespace dfs {

struct LinkRule {
  // In a directory without a quota, under this policy.
  StoragePolicy policy;
  std::optional<Time> onlyAtCtime;
  // If it had several names: they may lie under other rules, which would apply once one is removed.
};

}  // namespace dfs
