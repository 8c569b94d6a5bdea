#pragma once
// A store's RPC server, which also accepts connections on a local socket (A21). All other servers
// come from serveRpc() in wire.h.
//
// Thread: the loop's.

#include "common/net/wire.h"

namespace dfs {

class StoreRpcServer : public RpcServer {
 public:
  virtual size_t localConnectionCount() = 0;  // Counts only callers with an accepted key.
};

enum class LocalSocket { OFF, ON };
kj::Promise<kj::Own<StoreRpcServer>> serveStoreRpc(Env& env, kj::StringPtr address,
                                                   Bootstrap bootstrap, LocalSocket local);
// Works like serveRpc(). If the local socket is not available, it logs a warning and serves TCP
// alone.

}  // namespace dfs
