#pragma once
// Lists and changes the cluster's load limits (docs/design/load.md).
//
// Thread: the loop's. Owner: the Vfs. Calls wait and may be given up as the Vfs's own.
// All calls: PERM unless the caller is an administrator (quotas.h).

#include "common/base/limit_listing.h"
#include "fuse-client/vfs/vfs.h"

namespace dfs {

class LoadLimits {
 public:
  virtual ~LoadLimits() noexcept(false) = default;

  virtual kj::Promise<Outcome<LimitListing>> list(Caller caller) = 0;
  virtual kj::Promise<Errno> set(LoadLimit limit, uint32_t forSec, Caller caller) = 0;
  // Replaces the limit of that user or machine; without rates, removes it if there is one.
  // forSec: 0 is for good; limit.untilSec is ignored.
  // INVAL: not LoadLimit::isValid(). OVERFLOW: kLoadLimitsMax.
};

}  // namespace dfs
