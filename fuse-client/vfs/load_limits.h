#pragma once
// Lists and changes the cluster's load limits (docs/design/load.md).
//
// Thread: the loop's. Owner: the Vfs. Calls wait, and may be cancelled, like those of the Vfs.
// All calls fail with PERM unless the caller is an administrator (quotas.h).

#include "common/base/limit_listing.h"
#include "fuse-client/vfs/vfs.h"

namespace dfs {

class LoadLimits {
 public:
  virtual ~LoadLimits() noexcept(false) = default;

  virtual kj::Promise<Outcome<LimitListing>> list(Caller caller) = 0;
  virtual kj::Promise<Errno> set(LoadLimit limit, uint32_t forSec, Caller caller) = 0;
  // Replaces the limit of that user or machine. A limit without rates removes the existing one, if
  // there is one. The limit lasts for `forSec`, or for ever if that is 0; limit.untilSec is
  // ignored. Fails with INVAL unless LoadLimit::isValid(), and with OVERFLOW beyond kLoadLimitsMax
  // limits.
};

}  // namespace dfs
