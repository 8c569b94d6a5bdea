#pragma once
// The gateway: one session of a cluster, served by one protocol over HTTP.
//
// Thread: the loop's. Owner: main().
// Invariant: it keeps nothing that another gateway would need, so it may be killed at any moment.

#include "tools/gateway/http/server.h"
#include "tools/gateway/protocol.h"

namespace dfs::gateway {

struct GatewayOptions {
  std::string program;  // The gateway's name in `dfs status` and `dfs top`.
  NewProtocol newProtocol = nullptr;
  std::vector<std::string> nameservers;
  std::string host;  // The host name that `dfs status` shows.
  ServerOptions server;
  std::vector<std::string> proxies;
  std::optional<Identity> anonymous;
  // The identity of requests without a token. If it is not set, they are refused.

  std::string mediaTypes;  // A table in the format of /etc/mime.types.
  uint32_t umask = 022;
  uint64_t patienceMs = 0;     // How long a request waits for an unreachable cluster.
  uint64_t uploadLifeSec = 0;  // How long a resumable upload is kept if nobody continues it.
  bool accessLog = false;
};

class Gateway {
 public:
  virtual ~Gateway() noexcept(false) {}
  virtual std::string url() = 0;
  virtual void useCertificate(const std::string& chain, const std::string& key) = 0;
  // See Server::useCertificate().

  virtual kj::Promise<void> run() = 0;
  // Never resolves. Throws if the cluster refuses the gateway.

  virtual kj::Promise<void> drain() = 0;  // See Server::drain(). run() goes on meanwhile.
  virtual kj::Promise<void> stop() = 0;
  // Closes the remaining connections and ends the session. Call it after run().
};

kj::Own<Gateway> newGateway(Env& env, kj::UnixEventPort& port, GatewayOptions options);
// The gateway listens at once, even while the cluster is unreachable. Throws with a message for the
// user.

}  // namespace dfs::gateway
