#pragma once
// What one connection to a name server can ask for: the leader's services, the group, or a peer's place.
//
// A member that does not lead answers NOT_LEADER, and its callers look for the leader themselves.
//
// Thread: the loop's. Owner: the connection; its end detaches the sessions that came through it. Calls may outlive the name server.

#include "nameserver/member.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {

struct Doors final : public kj::Refcounted {
  explicit Doors(Env& host) : env(host) {}

  Env& env;
  std::function<Member*()>
      member;  // null while the data on disk is being replaced, and after the end
  std::function<kj::Promise<GroupAnswer>()> recover;
  uint64_t connections = 0;

  schema::NameDoor::Client open(RpcCaller caller);
};

}  // namespace dfs
