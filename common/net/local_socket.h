#pragma once
// A store's local socket: a Unix socket beside its TCP listener, on which TLS authenticates both ends and the frames then travel
// unencrypted (A21).
//
// Thread: the loop's. The handshakes wait without a limit, and throw if anything is not as it must be.
// Invariant: an end leaves TLS only if the kernel confirms what the peer has named inside TLS: the user at the other end, and the
// client's socket.

#include "common/async/task.h"
#include "common/base/env.h"
#include "common/net/trust.h"

#include <string>
#include <vector>

namespace dfs {

class LocalSockets {
  // What the host provides. Owner: its network.
 public:
  virtual kj::Own<Listener> listenBeside(Listener& tcp) = 0;
  // Null if that is no TCP listener. Throws if the socket's name is taken.
  virtual kj::Own<kj::AsyncIoStream> connectBeside(const std::string& bound) = 0;
  // To the socket beside the listener that is bound to this numeric address, or to whoever has taken its name. Null: nobody answers.

  virtual std::string ownUser() = 0;
  virtual std::string peerUser(kj::AsyncIoStream& socket) = 0;
  // Texts that are equal only for the same user of the same running kernel. Empty: unknown.
  virtual std::string ownName(kj::AsyncIoStream& socket) = 0;
  virtual std::string peerName(kj::AsyncIoStream& socket) = 0;
  // No other open socket of this kernel has the name of one from connectBeside(). Empty: unknown.

 protected:
  ~LocalSockets() = default;
};

class NetworkWithLocalSockets : public Network {
 public:
  virtual LocalSockets* localSockets() = 0;  // null: it lies on a network that has none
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
// Returns the socket, ready for frames. `server`: the key that the peer must have, which the caller has verified.

Task<Trust::Accepted> authenticateLocalCaller(LocalSockets& sockets, Trust& trust,
                                              kj::Own<kj::AsyncIoStream> socket);
// Returns the socket, ready for frames, and the same proof as TLS over TCP would give.

}  // namespace dfs
