#pragma once
// HTTP and WebDAV: logs a request's user in, and passes it to the router.
//
// Thread: the loop's.

#include "tools/gateway/protocol.h"

namespace dfs::gateway {

kj::Own<Protocol> newWebProtocol(Backend backend);

}  // namespace dfs::gateway
