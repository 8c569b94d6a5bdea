#pragma once
// S3: verifies a request's signature, and runs its operation as the key's user.
//
// Thread: the loop's.

#include "tools/gateway/protocol.h"

namespace dfs::gateway::s3 {

kj::Own<Protocol> newS3Protocol(Backend backend);

}  // namespace dfs::gateway::s3
