#pragma once
// A store's local socket: a Unix socket beside its TCP listener, on which TLS authenticates both
// ends and the frames then travel unencrypted (A21).
//
// Thread: the loop's. The handshakes have no timeout, and throw if any check fails.
// Invariant: an end leaves TLS only if the kernel confirms what the peer has stated inside TLS: the
// user at the other end, and the name of the client's socket.

#include "common/async/task.h"
#include "common/base/env.h"
#include "common/net/trust.h"

#include <string>
#include <vector>

namespace dfs {

class LocalSockets {
  // The host's operations on local sockets. Owner: the network that provides them.
 public:
  virtual kj::Own<Listener> listenBeside(Listener& tcp) = 0;
  // Returns null if `tcp` is not a TCP listener. Throws if the socket's name is taken.

  virtual kj::Own<kj::AsyncIoStream> connectBeside(const std::string& bound) = 0;
  // Connects to the local socket of the listener that is bound to this numeric address, or to any
  // process that has taken the socket's name. Returns null if nobody answers.

  virtual std::string ownUser() = 0;
  virtual std::string peerUser(kj::AsyncIoStream& socket) = 0;
  // These return texts that are equal only for the same user of the same running kernel, or an
  // empty string if the user is unknown.

  virtual std::string ownName(kj::AsyncIoStream& socket) = 0;
  virtual std::string peerName(kj::AsyncIoStream& socket) = 0;
  // These return the name of that end, or an empty string if it is unknown. A socket from
  // connectBeside() shares its name with no other open socket of this kernel.

 protected:
  ~LocalSockets() = default;
};

class NetworkWithLocalSockets : public Network {
 public:
  virtual LocalSockets* localSockets() = 0;  // Returns null if the underlying network has none.
};

inline LocalSockets* localSocketsOf(Network& network) {
  auto* local = dynamic_cast<NetworkWithLocalSockets*>(&network);
  return local == nullptr ? nullptr : local->localSockets();
}

// `sockets` and `trust` must outlive the tasks.
Task<kj::Own<kj::AsyncIoStream>> authenticateLocalServer(LocalSockets& sockets,
                                                         kj::Own<kj::AsyncIoStream> socket,
                                                         kj::Own<TlsIdentity> identity,
                                                         MachineId server);
// Returns the socket, ready for frames. `server` is the key that the peer must have, which the
// caller has verified.

Task<Trust::Accepted> authenticateLocalCaller(LocalSockets& sockets, Trust& trust,
                                              kj::Own<kj::AsyncIoStream> socket);
// Returns the socket, ready for frames, and the same proof as TLS over TCP would give.

}  // namespace dfs
