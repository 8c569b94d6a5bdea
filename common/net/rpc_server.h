#pragma once
// A store's RPC server, which also accepts connections on a local socket (A21). serveRpc() of wire.h makes the others.
//
// Thread: the loop's.

#include "common/net/wire.h"

namespace dfs {

class StoreRpcServer : public RpcServer {
 public:
  virtual size_t localConnectionCount() = 0;  // of callers with an accepted key
};

enum class LocalSocket { OFF, ON };
kj::Promise<kj::Own<StoreRpcServer>> serveStoreRpc(Env& env, kj::StringPtr address,
                                                   Bootstrap bootstrap, LocalSocket local);
// As serveRpc(). If it cannot have the local socket, it logs a warning and serves TCP alone.

}  // namespace dfs
