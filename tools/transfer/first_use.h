#pragma once
// An administrator's first use of a feature can finalize an upgrade, which cannot be undone. This
// asks before that on a terminal, and says when it has happened.
//
// Thread: the loop's. Owner: the command; the Remote outlives it. Errors: as failCommand() throws.

#include "common/cluster/versions.h"
#include "tools/transfer/remote.h"

namespace dfs {

class FirstUse {
 public:
  static Task<FirstUse> begin(Remote& remote, Feature feature, bool hasConsent = false);
  // Before the call that needs the feature. Throws if the user declines.
  Task<void> end();  // after that call, whatever its result

 private:
  FirstUse(Remote& remote, uint32_t formerFormat) : remote_(&remote), formerFormat_(formerFormat) {}

  Remote* remote_;
  uint32_t formerFormat_;  // 0: the call will not raise it
};

}  // namespace dfs
