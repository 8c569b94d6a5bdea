#pragma once
// The capabilities of a connection that exist for the sake of a secure cluster.
//
// Thread: the loop's. Owner: the connection. The capabilities look up the current leader at each
// call.

#include "nameserver/door.h"

namespace dfs {

schema::Security::Client newSecurityServer(Doors& doors, const RpcCaller& caller);

schema::Registry::Client newAuthenticatedRegistry(Doors& doors, const RpcCaller& caller,
                                                  schema::Registry::Client registry);
// Wraps `registry`. The wrapper records the store's machine, merges the store's list of revoked
// machines (A12), and answers blockRights.

kj::Promise<void> whenMayAdminister(Doors& doors, const RpcCaller& caller);
// Waits while Machines::awaitsRevocations(). Throws if the caller turns out to be revoked.

}  // namespace dfs
