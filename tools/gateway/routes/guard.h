#pragma once
// Checks what may prevent a change, apart from permissions: conditions (412) and locks (423).
//
// Thread: the loop's. The results stay true across all gateways while the caller holds the name's
// lock (state/turn.h).

#include "tools/gateway/routes/call.h"

namespace dfs::gateway {

enum class Change {
  CONTENTS,  // The contents or the properties change.
  NAME       // The name is created or removed, which concerns its directory and all below the name.
};

Task<void> checkConditions(Call& call, Names names, Spot spot);
// Checks the conditional headers of HTTP, and WebDAV's If.

Expecting expectedOfTarget(const Call& call);
// Returns what the change must expect of the target, so that these conditions still hold when it
// takes effect.

Expecting expectedOfDestination(const Call& call);
Task<void> checkDavLocks(Call& call, Names names, Change change);
Task<void> checkProgramLocks(Call& call, Spot spot);
// Checks for flock and fcntl locks, on any mount.

bool submits(const Call& call, const DavLock& lock);
// Returns true if the lock is this user's, and the request's If header names it.

}  // namespace dfs::gateway
