#pragma once
// The Session capability of a restricted machine. It checks each call, passes it on to the ordinary
// capability, and removes from the reply what the session may not see.
//
// Thread: the loop's. Owner: the connection.
// Invariants:
//   1. A method that is not written out here is not offered.
//   2. Calls are passed on at once or not at all, so they keep their order.
//   3. A query is checked again when its reply is ready. Calls that change something are checked
//      again by their handlers, after their last wait.

#include "nameserver/session/leases/confinement.h"

#include <kj/function.h>

namespace dfs {

schema::Session::Client newRestrictedSession(schema::Session::Client inner, SessionId id,
                                             kj::Function<Confinement()> confinement);
// `confinement` throws DISCONNECTED once the session or the leadership is over.

}  // namespace dfs
