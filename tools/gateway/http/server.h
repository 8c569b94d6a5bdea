#pragma once
// HTTP/1.1 with or without TLS: libmicrohttpd on the KJ loop, with handlers that may wait.
//
// Thread: the loop's. Owner: main(). The server is destroyed before whatever its handler uses.
// Invariants:
//   1. A handler runs to its end, also if its client goes away. The Request lives that long.
//   2. No handler sees a request whose length two servers could read differently.
//   3. A connection takes a fixed amount of memory here, however slow either side is.
//   4. Connections that hold no slot (Request::slot) cannot keep new ones out.

#include "tools/gateway/http/message.h"

#include <kj/async-unix.h>
#include <kj/function.h>
#include <kj/timer.h>

namespace dfs::gateway {

struct ServerOptions {
  std::string address;          // In the form that listenForHttp() takes.
  std::string certificate;      // PEM, with its chain. If it is empty, the server uses no TLS.
  std::string key;              // PEM.
  unsigned connectionsMax = 0;  // Further connections wait until one ends.
};

using Handler = kj::Function<kj::Promise<Response>(Request&)>;

class Server {
 public:
  virtual ~Server() noexcept(false) {}
  virtual kj::StringPtr address() = 0;  // Includes the port that was chosen.
  virtual size_t connections() = 0;
  virtual void useCertificate(const std::string& chain, const std::string& key) = 0;
  // Applies to new connections. On failure it throws with a message for the user, and keeps the old
  // certificate. REQUIRES: the server uses TLS.

  virtual kj::Promise<void> drain() = 0;
  // Stops accepting connections, and resolves when no request is in progress.
};

kj::Own<Server> newServer(kj::UnixEventPort& port, kj::Timer& timer, ServerOptions options,
                          Handler handler);
// Throws with a message for the user if it cannot listen, or cannot use the certificate.

}  // namespace dfs::gateway
