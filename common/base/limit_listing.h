#pragma once
// The cluster's load limits, as an administrator sees them.
//
// Thread: any; values only.

#include "common/base/load_limit.h"

#include <vector>

namespace dfs {

struct LimitListing {
  struct Entry {
    LoadLimit limit;
    bool hasClients = true;  // False if the limit names a machine that has no session.
  };

  std::vector<Entry> entries;  // The limits in force: users by uid, then machines by name.
  Time now;                    // By the cluster's clock, to compare with each limit's expiry.
};

}  // namespace dfs
