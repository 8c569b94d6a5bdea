#pragma once
// The interface of a protocol that a gateway serves, and the parts of the gateway that the protocol
// may use.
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
  // Answers /healthz, /readyz and /metrics, also below /.dfs. Returns nothing for any other
  // request. Refuses (401) the metrics of a secure cluster without the status token.
};

struct Backend {
  Env& env;
  const Door& door;  // The gateway's access policy.
  Services& services;
  ClusterWatch& cluster;
  Probes& probes;
  AuditLog& refusals;  // Logs refused logins.
  uint32_t umask;
  unsigned connectionsMax;

  TreeHost& host() const { return services.state.tree().host(); }
};

class Protocol {
 public:
  virtual ~Protocol() noexcept(false) = default;
  virtual Task<Response> handle(Request& request, std::string& user) = 0;
  // Also turns failures into responses. Sets `user` for the log, once the user is known.
};

using NewProtocol = kj::Own<Protocol> (*)(Backend backend);

Task<Tree> servedTree(TreeHost& host, const Identity& identity, bool isVisitor);
// Returns the subtree that the identity may see, like treeOf() in state/identity.h. But its 404
// does not name the path, since a token's holder knows that directory only as "/". `isVisitor`
// means that the request has no token, and only chooses the message.

}  // namespace dfs::gateway
