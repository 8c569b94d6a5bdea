#pragma once
// HTTP/1.1 with or without TLS: libmicrohttpd on the KJ loop, with handlers that may wait.
//
// Thread: the loop's. Owner: main(); it goes before whatever its handler uses.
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
  std::string address;          // as for listenForHttp()
  std::string certificate;      // PEM, with its chain; empty: no TLS
  std::string key;              // PEM
  unsigned connectionsMax = 0;  // more wait until one ends
};

using Handler = kj::Function<kj::Promise<Response>(Request&)>;

class Server {
 public:
  virtual ~Server() noexcept(false) {}
  virtual kj::StringPtr address() = 0;  // with the port that was chosen
  virtual size_t connections() = 0;
  virtual void useCertificate(const std::string& chain, const std::string& key) = 0;
  // For new connections. Throws with a sentence, and keeps the old one. REQUIRES: it speaks TLS.
  virtual kj::Promise<void> drain() = 0;
  // Takes no more connections; resolves when no request is under way.
};

kj::Own<Server> newServer(kj::UnixEventPort& port, kj::Timer& timer, ServerOptions options,
                          Handler handler);
// Throws with a sentence if it cannot listen, or cannot use the certificate.

}  // namespace dfs::gateway
