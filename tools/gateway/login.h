#pragma once
// The routes /.dfs/login and /.dfs/logout, which are answered before a request has a user.
//
// Thread: the loop's. The arguments outlive the promise. Errors: thrown as a Refusal.

#include "tools/gateway/door.h"
#include "tools/gateway/routes/call.h"

namespace dfs::gateway {

bool isLoginRoute(const Names& names);
Task<Response> answerLoginRoute(Services& services, const Door& door, Request& request);

std::string urlAfterLogin(const Request& request);  // The result is always a path on this host.

}  // namespace dfs::gateway
