#pragma once
// Framed messages under every RPC connection, and the two ends of a connection.
//
// A frame: magic 4 bytes ("DFS1"), protocol version 2, segment count 2, length of all that follows
// the header in bytes 4, flags 4, checksum 8 (xxh3-64 of the rest of the header and of the body), then the
// segments' sizes in words (4 bytes each, padded to 8), then the segments. Little-endian. It bounds
// what a stranger can make us allocate (kFrameBytesMax, kFrameSegmentsMax), and catches what TCP's
// checksum misses. A bad frame ends the connection with an exception that says what was wrong;
// nothing of it reaches Cap'n Proto.
//
// TLS and Unix sockets protect the bytes themselves (K1). On these an end offers to accept frames without a checksum, by "NSUM" in the
// padding of the sizes, which older programs ignore. An end on such a transport that has received the offer sends flags 1 and checksum 0.
//
// Thread: the loop's. Large frames are checksummed and transferred in jobs, where the stream has BulkIo.

#include "common/base/env.h"
#include "common/net/access.h"

#include <capnp/capability.h>
#include <capnp/serialize-async.h>
#include <kj/async-io.h>
#include <kj/function.h>

#include <string>
#include <vector>

namespace dfs {

kj::Own<capnp::MessageStream> newFramedStream(kj::Own<kj::AsyncIoStream> stream,
                                              uint64_t bytesMax = UINT64_MAX);
// It ends the connection when the peer has sent more than `bytesMax` in all.

class Connection {
  // One RPC connection that we dialed. Dropping it ends it: outstanding calls fail with
  // DISCONNECTED.
 public:
  virtual ~Connection() noexcept(false) {}
  virtual capnp::Capability::Client bootstrap() = 0;
  virtual kj::Promise<void> onDisconnect() = 0;
  virtual kj::StringPtr address() = 0;
};

kj::Promise<kj::Own<Connection>> dial(Env& env, kj::ArrayPtr<const kj::String> addresses,
                                      uint64_t timeoutMs);
// Tries the addresses in order. Throws DISCONNECTED (all refused, or the time is over) with all
// reasons. The array may go after the call.
kj::Array<kj::String> textsOf(const std::vector<std::string>& addresses);
// As dial() and Peer take them.

class RpcServer {
  // Accepts connections for ever, and serves each from a bootstrap capability of its own. Dropping
  // it ends all of them. Where the network has a Trust, callers can use only what their role allows.
 public:
  virtual ~RpcServer() noexcept(false) {}
  virtual kj::StringPtr address() = 0;
  virtual size_t connectionCount() = 0;
};

using Bootstrap = kj::Function<capnp::Capability::Client(const RpcCaller&)>;
kj::Promise<kj::Own<RpcServer>> serveRpc(Env& env, kj::StringPtr address, Bootstrap bootstrap);
// Throws with a sentence if it cannot listen there.

}  // namespace dfs
