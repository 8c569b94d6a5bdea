#pragma once
// The network under the RPC system of one connection. It takes the place of capnp::TwoPartyVatNetwork, with the same protocol, because that
// one's messages cannot own data (outgoing_message.h).
//
// Thread: the loop's. Owner: either end of a connection; outlives its RPC system.

#include <capnp/rpc-twoparty.h>

namespace dfs {

class RpcNetwork : public capnp::TwoPartyVatNetworkBase {
 public:
  virtual ~RpcNetwork() noexcept(false) = default;
  virtual kj::Promise<void> onDisconnect() = 0;  // the RPC system has let go of the connection
};

kj::Own<RpcNetwork> newRpcNetwork(kj::Own<capnp::MessageStream> framed,
                                  capnp::rpc::twoparty::Side side);
// A message that is too large for a frame fails only its call. REQUIRES: after a failed write, the stream's reads end too.

}  // namespace dfs
