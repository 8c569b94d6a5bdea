#pragma once
// Serves unary gRPC calls on Unix sockets that only this user can open.
//
// Thread: the loop's, where the handlers run too; gRPC's threads only hand calls over.
// Owner: main(), which exits without destroying it, because a call may wait for a mount for ever.
// Invariant: a call runs to its end even if its caller has gone. So a clone that takes longer than
// the caller's deadline still finishes, and a later repeat finds it.

#include "tools/csi/methods.h"

#include <vector>

namespace dfs::csi {

class GrpcServer {
 public:
  virtual ~GrpcServer() noexcept(false) = default;
  virtual kj::Promise<void> drain() = 0;
  // Removes the sockets and refuses further calls. Resolves when the running ones have ended.
};

kj::Own<GrpcServer> serveGrpc(const Methods& methods, const std::vector<std::string>& sockets);
// Replaces stale sockets, on which no process listens. Throws if a socket is in use or cannot be
// created.

}  // namespace dfs::csi
