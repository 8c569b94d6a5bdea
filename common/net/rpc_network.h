#pragma once
// The network under the RPC system of one connection. It replaces capnp::TwoPartyVatNetwork, whose
// messages cannot own data (outgoing_message.h), and speaks the same protocol.
//
// Thread: the loop's. Owner: either end of a connection. The network outlives its RPC system.

#include <capnp/rpc-twoparty.h>

namespace dfs {

class RpcNetwork : public capnp::TwoPartyVatNetworkBase {
 public:
  virtual ~RpcNetwork() noexcept(false) = default;
  virtual kj::Promise<void> onDisconnect() = 0;
  // Resolves when the RPC system has released the connection.
};

kj::Own<RpcNetwork> newRpcNetwork(kj::Own<capnp::MessageStream> framed,
                                  capnp::rpc::twoparty::Side side);
// A message that is too large for a frame fails only its call.
// REQUIRES: after a failed write, the stream's reads end too.

}  // namespace dfs
