#pragma once
// What may stand in the way of a change, beside rights: conditions (412) and locks (423).
//
// Thread: the loop's. The answers stay true among gateways while the name's turn is held.

#include "tools/gateway/routes/call.h"

namespace dfs::gateway {

enum class Change {
  CONTENTS,  // or properties
  NAME       // it comes or goes: that concerns its directory, and all below it
};

Task<void> checkConditions(Call& call, Names names, Spot spot);  // HTTP's, and WebDAV's If
Expecting expectedOfTarget(const Call& call);  // so that these conditions hold until the change
Expecting expectedOfDestination(const Call& call);
Task<void> checkDavLocks(Call& call, Names names, Change change);
Task<void> checkProgramLocks(Call& call, Spot spot);  // flock and fcntl, on any mount

bool submits(const Call& call, const DavLock& lock);  // it is this user's, and If names it

}  // namespace dfs::gateway
