#pragma once
// What a gateway speaks, and what that may use of the gateway.
//
// Thread: the loop's. Owner: the gateway; all of the Backend outlives the protocol.

#include "common/net/audit_log.h"
#include "tools/gateway/cluster_watch.h"
#include "tools/gateway/door.h"
#include "tools/gateway/routes/call.h"

namespace dfs::gateway {

class Probes {
 public:
  virtual std::optional<Response> probe(const Request& request, const Target& target) = 0;
  // /healthz, /readyz and /metrics, also below /.dfs. Nothing: it asks for something else. 401.
};

struct Backend {
  Env& env;
  const Door& door;
  Services& services;
  ClusterWatch& cluster;
  Probes& probes;
  AuditLog& refusals;  // of logins
  uint32_t umask;
  unsigned connectionsMax;

  TreeHost& host() const { return services.state.tree().host(); }
};

class Protocol {
 public:
  virtual ~Protocol() noexcept(false) = default;
  virtual Task<Response> handle(Request& request, std::string& user) = 0;
  // Also turns failures into responses. user: for the log, once it is known.
};

using NewProtocol = kj::Own<Protocol> (*)(Backend backend);

Task<Tree> servedTree(TreeHost& host, const Identity& identity, bool isVisitor);
// As treeOf(), with a 404 that does not name the path: a token's holder knows it only as "/".

}  // namespace dfs::gateway
