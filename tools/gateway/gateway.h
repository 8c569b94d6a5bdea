#pragma once
// The gateway: one session of a cluster, served by one protocol over HTTP.
//
// Thread: the loop's. Owner: main().
// Invariant: it keeps nothing that another gateway would need, so it may be killed at any moment.

#include "tools/gateway/http/server.h"
#include "tools/gateway/protocol.h"

namespace dfs::gateway {

struct GatewayOptions {
  std::string program;  // its name in `dfs status` and `dfs top`
  NewProtocol newProtocol = nullptr;
  std::vector<std::string> nameservers;
  std::string host;  // for `dfs status`
  ServerOptions server;
  std::vector<std::string> proxies;
  std::optional<Identity> anonymous;  // of requests without a token; none: they are refused
  std::string mediaTypes;             // as in /etc/mime.types
  uint32_t umask = 022;
  uint64_t patienceMs = 0;     // with a cluster that is away
  uint64_t uploadLifeSec = 0;  // of a resumable upload that nobody continues
  bool accessLog = false;
};

class Gateway {
 public:
  virtual ~Gateway() noexcept(false) {}
  virtual std::string url() = 0;
  virtual void useCertificate(const std::string& chain,
                              const std::string& key) = 0;  // as of Server
  virtual kj::Promise<void> run() = 0;    // never resolves; throws if the cluster refuses it
  virtual kj::Promise<void> drain() = 0;  // as of Server; run() goes on meanwhile
  virtual kj::Promise<void> stop() = 0;   // cuts what is left and ends the session; after run()
};

kj::Own<Gateway> newGateway(Env& env, kj::UnixEventPort& port, GatewayOptions options);
// It listens at once, also while the cluster is away. Throws with a sentence.

}  // namespace dfs::gateway
